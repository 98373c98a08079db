using DEngine;

namespace ThreeNodesEmbedded;

/// <summary>What a balancer asks. The role alone is not enough: a node that is cut off or catches up is a follower too.</summary>
internal static class HealthRoutes
{
    public static void Map(RouteGroupBuilder routes, Drain drain)
    {
        routes.MapGet("/primary", (EmbeddedEngine engine) => CheckAsync(engine, drain, "leader"));
        routes.MapGet("/replica", (EmbeddedEngine engine) => CheckAsync(engine, drain, "follower"));
        routes.MapGet("/readyz", (EmbeddedEngine engine) => CheckAsync(engine, drain, wantedRole: null));
    }

    private static async Task<IResult> CheckAsync(EmbeddedEngine engine, Drain drain, string? wantedRole)
    {
        Readiness readiness = drain.HasBegun ? new Readiness(null, "This instance is stopping.") : await engine.GetReadinessAsync();
        if (!readiness.IsReady) return Results.Json(new { error = ErrorCodes.NotReady, message = readiness.Reason }, statusCode: 503);
        string role = readiness.Leader.NodeId == engine.NodeId ? "leader" : "follower";
        return Results.Json(new { role }, statusCode: wantedRole is null || wantedRole == role ? 200 : 503);
    }
}

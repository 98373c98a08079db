using DEngine;

namespace ThreeNodesEmbedded;

/// <summary>The application's own API. Every instance takes writes: its engine forwards them to the leader.</summary>
internal static class KeyValueRoutes
{
    public static void Map(RouteGroupBuilder routes)
    {
        routes.AddEndpointFilter(AnswerErrorsAsync);
        routes.MapPost("/kv", async (Pair pair, IKeyValueClient store) =>
        {
            if (pair is not { Key: { } key, Value: { } value }) throw new InvalidRequestException("The body needs a key and a value.");
            await store.PutAsync(key, value);
            return Results.Ok(new { });
        });
        routes.MapGet("/kv/{**key}", async (string key, IKeyValueClient store) =>
            await store.GetAsync(key) is { } entry ? Results.Ok(new { value = entry.ValueText }) : Results.NotFound(new { error = "key_not_found" }));
    }

    /// <summary>After 503 nothing has happened, so a balancer may repeat the request. After 504 it must not.</summary>
    private static async ValueTask<object?> AnswerErrorsAsync(EndpointFilterInvocationContext context, EndpointFilterDelegate next)
    {
        try
        {
            return await next(context);
        }
        catch (DEngineException error)
        {
            return Results.Json(new { error = error.Code, message = error.Message }, statusCode: error.Code switch
            {
                ErrorCodes.InvalidRequest => 400,
                ErrorCodes.TooLarge => 413,
                ErrorCodes.Overloaded => 429,
                ErrorCodes.NoLeader or ErrorCodes.NotReady => 503,
                ErrorCodes.UnknownOutcome => 504,
                ErrorCodes.StorageFull => 507,
                _ => 500,
            });
        }
    }

    internal sealed record Pair(string? Key, string? Value);
}

using DEngine;
using Microsoft.AspNetCore.Http.Features;

namespace ThreeNodesEmbedded;

/// <summary>The application's own HTTP API. Every instance accepts writes, because its embedded node forwards them to the leader.</summary>
internal static class KeyValueRoutes
{
    public static void Map(RouteGroupBuilder routes)
    {
        routes.MapPost("/kv", async (Pair pair, IKeyValueClient store) =>
        {
            if (pair is not { Key: { } key, Value: { } value }) throw new InvalidRequestException("The body needs a key and a value.");
            await store.PutAsync(key, value);
            return Results.Ok(new { });
        });
        routes.MapGet("/kv/{**key}", async (HttpContext context, IKeyValueClient store) =>
            await store.GetAsync(KeyOf(context)) is { } entry
                ? Results.Ok(new { value = entry.ValueText })
                : Results.NotFound(new { error = "key_not_found" }));
    }

    /// <summary>Reads the key from the raw URL, because a route value leaves %2F undecoded, which makes it indistinguishable from %252F.</summary>
    private static string KeyOf(HttpContext context)
    {
        string path = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget.Split('?')[0];
        return Uri.UnescapeDataString(path.Split("/kv/", 2).ElementAtOrDefault(1) ?? "");
    }

    internal sealed record Pair(string? Key, string? Value);
}

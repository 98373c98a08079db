using DEngine;
using Microsoft.Data.Sqlite;

namespace ReplicatedSqlite;

/// <summary>The shop's HTTP API.</summary>
internal static class Routes
{
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(10);

    public static void MapShop(this WebApplication app, IReplicated<Shop> shop)
    {
        app.MapPost("/stock", (Restock command, CancellationToken aborted) => SendAsync(shop, command, aborted));
        app.MapPost("/orders", (PlaceOrder command, CancellationToken aborted) => SendAsync(shop, command, aborted));
        app.MapDelete("/orders/{id}", (long id, CancellationToken aborted) => SendAsync(shop, new CancelOrder(id), aborted));
        app.MapPost("/query", (Query query, CancellationToken aborted) => QueryAsync(shop, query, aborted));
    }

    /// <summary>The operator chooses the path, and the response has no data. A client can therefore neither read the rows nor write another file.</summary>
    public static void MapExport(this WebApplication app, IReplicated<Shop> shop, string path)
    {
        var oneAtATime = new SemaphoreSlim(1);
        app.MapPost("/export", async (CancellationToken aborted) =>
        {
            await oneAtATime.WaitAsync(aborted);
            try
            {
                if (File.Exists(path)) return Results.Conflict(new { error = "The last export is still there. Move it away first." });
                await shop.ExportAsync(path, cancellationToken: aborted);
                return Results.NoContent();
            }
            finally
            {
                oneAtATime.Release();
            }
        });
    }

    private static async Task<IResult> SendAsync<TReply>(IReplicated<Shop> shop, ICommand<TReply> command, CancellationToken aborted)
    {
        try
        {
            return Results.Ok(new { result = await shop.SendAsync(command, aborted) });
        }
        catch (SqlCommandException failure) when (failure.IsConstraintViolation)
        {
            return Results.Conflict(new { error = failure.Message });
        }
    }

    private static async Task<IResult> QueryAsync(IReplicated<Shop> shop, Query query, CancellationToken aborted)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        timeout.CancelAfter(QueryTimeout);
        try
        {
            return Results.Ok(await shop.QueryAsync(query.Run, Consistency.Linearizable, timeout.Token));
        }
        catch (Exception mistake) when (mistake is SqliteException or InvalidOperationException)
        {
            return Results.BadRequest(new { error = mistake.Message });
        }
        catch (OperationCanceledException)
        {
            return Results.StatusCode(StatusCodes.Status504GatewayTimeout);
        }
    }
}

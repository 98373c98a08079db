using System.Data.Common;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Builder;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;

namespace DEngine.EntityFrameworkCore.Tests.Processes;

/// <summary>The part of the <see cref="BankApplication"/> that runs long writes. A write responds with SQLite's result code.</summary>
internal static class LongWrites
{
    public const string Endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) UPDATE Wallet SET Balance = (SELECT max(i) FROM n)";

    public static void MapLongWrites(this WebApplication app)
    {
        // The host would otherwise wait for the request before it stops the node.
        CancellationToken stopping = app.Lifetime.ApplicationStopping;
        app.MapPost("/migrate", ([FromKeyedServices("bank")] DbDataSource source) => RunAsync(async () =>
        {
            await using var next = new NextBank(new DbContextOptionsBuilder<NextBank>().UseDEngine(source).Options);
            await next.Database.MigrateAsync(stopping);
        }));
        app.MapPost("/endless", (Bank db) => RunAsync(() => db.Database.ExecuteSqlRawAsync($"DELETE FROM Entry; {Endless}", stopping)));
        app.MapGet("/stamps", async (Bank db) =>
        {
            List<byte[]> stamps = await db.Database.SqlQueryRaw<byte[]>("SELECT Bytes FROM Stamp ORDER BY Id").ToListAsync();
            return new { rows = stamps.Count, hash = SHA256.HashData([.. stamps.SelectMany(stamp => stamp)]) };
        });
    }

    private static async Task<int> RunAsync(Func<Task> write)
    {
        try
        {
            await write();
            return 0;
        }
        catch (SqliteException failure)
        {
            return failure.SqliteErrorCode;
        }
    }
}

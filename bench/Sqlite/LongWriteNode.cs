using System.Text.Json;
using DEngine.Bench.Library.Nodes;
using DEngine.Configuration;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;

namespace DEngine.Bench.Sqlite;

internal enum LongWriteAction { Fill, ExpectRows, StartBystander, Report, Delete }

internal sealed record LongWriteRequest(LongWriteAction Action, int Rows = 0);

/// <summary>
/// A child process of <see cref="LongWriteCommand"/>, with a node and an EF Core context. It responds to each <see cref="LongWriteRequest"/> on its standard
/// input with one line. Any failure ends the process with a message.
/// </summary>
internal static class LongWriteNode
{
    public const string Command = "long-write-worker";

    private const int RowsPerInsert = 25_000;

    /// <summary>The text is as long and as random as a GUID, so deleting the rows in order touches the pages of each index at random.</summary>
    private const string Insert = """
        WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {0})
        INSERT INTO Visit (Token, Session, User, Url) SELECT hex(randomblob(18)), hex(randomblob(18)), hex(randomblob(18)), printf('%.20c', '/') FROM n
        """;

    private const string Indexes = "CREATE INDEX ByToken ON Visit (Token); CREATE INDEX BySession ON Visit (Session); CREATE INDEX ByUser ON Visit (User)";

    /// <summary>Blocks the main thread, because waiting for input on the thread pool would take a thread from the puts.</summary>
    /// <param name="setup">A <see cref="NodeSetup"/> as JSON.</param>
    public static int Serve(string setup)
    {
        ServiceProvider services = new ServiceCollection()
            .AddDEngine((DEngineOptions options) => options.Cluster = EngineNode.ClusterOf(JsonSerializer.Deserialize<NodeSetup>(setup)!))
            .AddDEngineDbContext<VisitContext>("visits").BuildServiceProvider();
        var bystander = new Bystander(services.GetRequiredService<EmbeddedEngine>());
        using IServiceScope scope = services.CreateScope();
        VisitContext db = scope.ServiceProvider.GetRequiredService<VisitContext>();
        db.Database.EnsureCreated();
        while (Console.ReadLine() is { } line)
            Console.WriteLine(JsonSerializer.Serialize(ExecuteAsync(JsonSerializer.Deserialize<LongWriteRequest>(line)!).GetAwaiter().GetResult()));
        return 0;

        async Task<BystanderReport?> ExecuteAsync(LongWriteRequest request)
        {
            if (request.Action == LongWriteAction.Report) return await bystander.ReportAsync();
            await (request.Action switch
            {
                LongWriteAction.Fill => FillAsync(db, request.Rows),
                LongWriteAction.ExpectRows => ExpectAsync(db, request.Rows),
                LongWriteAction.StartBystander => bystander.StartAsync(),

                // Without a condition, SQLite would drop the pages instead of deleting each row.
                _ => db.Set<Visit>().Where(static visit => visit.Id > 0).ExecuteDeleteAsync(),
            });
            return null;
        }
    }

    private static async Task FillAsync(VisitContext db, int rows)
    {
        for (int left = rows; left > 0; left -= RowsPerInsert) await db.Database.ExecuteSqlRawAsync(Insert, Math.Min(left, RowsPerInsert));
        await db.Database.ExecuteSqlRawAsync(Indexes);
    }

    /// <summary>Waits until this node's replica has finished all writes, and checks its number of rows.</summary>
    private static async Task ExpectAsync(VisitContext db, int rows)
    {
        int? found = null;
        while (found is null)
        {
            try
            {
                found = await db.Set<Visit>().CountAsync();
            }
            catch (OverloadedException)
            {
                // The query has timed out while it waited for the replica.
            }
        }

        if (found != rows) throw new InvalidDataException($"The replica has {found} rows instead of {rows}.");
    }

    internal sealed record Visit(long Id, string Token, string Session, string User, string Url);

    internal sealed class VisitContext(DbContextOptions<VisitContext> options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.Entity<Visit>();
    }
}

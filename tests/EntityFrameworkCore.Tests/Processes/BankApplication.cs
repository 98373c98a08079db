using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace DEngine.EntityFrameworkCore.Tests.Processes;

/// <summary>
/// A bank that this assembly runs as a program. It migrates at startup. If there is a file "next-release" next to the configuration, it has a second
/// migration, and writes the new column. That migration also runs the SQL in the file.
/// </summary>
internal static class BankApplication
{
    public const int Accounts = 5, Total = 5000, Threads = 200;

    public static string NextReleasePath { get; private set; } = "";

    public static async Task Main(string[] args)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
        string config = builder.Configuration["config"]!;
        builder.Logging.AddFilter("Microsoft", LogLevel.Warning);
        builder.Services.AddDEngine(config).AddDEngineHttpApi();
        builder.Services.Configure<RemoteSqlOptions>("bank", options => options.Access = RemoteSqlAccess.ReadWrite);
        NextReleasePath = Path.Combine(Path.GetDirectoryName(config)!, "next-release");
        if (File.Exists(NextReleasePath)) AddBank<NextBank>(builder.Services);
        else AddBank<Bank>(builder.Services);

        WebApplication app = builder.Build();
        if (app.RunDEngineRecovery(args)) return;
        using (IServiceScope scope = app.Services.CreateScope())
        {
            Bank bank = scope.ServiceProvider.GetRequiredService<Bank>();
            await bank.Database.MigrateAsync();
            await bank.Database.ExecuteSqlRawAsync("PRAGMA journal_mode = WAL; PRAGMA foreign_keys = ON");
        }

        app.UseDEngineErrors();
        app.MapPost("/transfers/{note}", TransferAsync);
        app.MapDelete("/scans", (Bank db) => db.Set<Scan>().OrderBy(s => s.Id).Take(5).ExecuteDeleteAsync());
        app.MapPost("/scans", (Bank db) => db.Add(new Scan { Bytes = new byte[300_000] }).Context.SaveChangesAsync());
        app.MapGet("/state", async (Bank db) => new
        {
            accounts = await db.Set<Account>().AsSplitQuery().Include(a => a.Entries).ToListAsync(),
            migrations = await db.Database.GetAppliedMigrationsAsync(),
        });
        app.MapGet("/leader", (EmbeddedEngine engine) => engine.WaitReadyAsync());
        app.MapPost("/threads", async (IServiceScopeFactory scopes) => new { saved = await RunOnWholePoolAsync(scopes, times: 10, SaveScan) });
        app.MapPost("/burst/{count}", Burst.RunAsync);
        app.MapTeller();
        app.MapLongWrites();
        await app.RunAsync();
    }

    /// <summary>Runs synchronous work on every thread of the pool, which cannot grow, and returns the sum of its results.</summary>
    public static async Task<int> RunOnWholePoolAsync(IServiceScopeFactory scopes, int times, Func<Bank, int> work)
    {
        ThreadPool.SetMinThreads(Threads, Threads);
        ThreadPool.SetMaxThreads(Threads, Threads);
        using var allRunning = new Barrier(Threads);
        int[] results = await Task.WhenAll(Enumerable.Range(0, Threads).Select(_ => Task.Run(() =>
        {
            allRunning.SignalAndWait();
            try
            {
                return Enumerable.Range(0, times).Sum(_ => RunOnce());
            }
            finally
            {
                allRunning.SignalAndWait();
            }
        })));
        return results.Sum();

        int RunOnce()
        {
            using IServiceScope scope = scopes.CreateScope();
            return work(scope.ServiceProvider.GetRequiredService<Bank>());
        }
    }

    private static void AddBank<TBank>(IServiceCollection services)
        where TBank : Bank
    {
        services.AddDEngineDatabase("bank").AddDbContext<TBank>(options => options.UseDEngine("bank").UseAsyncSeeding(async (db, _, cancellationToken) =>
        {
            if (await db.Set<Account>().AnyAsync(cancellationToken)) return;
            db.AddRange(Enumerable.Range(0, Accounts).Select(_ => new Account { Balance = Total / Accounts }));
            await db.SaveChangesAsync(cancellationToken);
        }));
        if (typeof(TBank) != typeof(Bank)) services.AddScoped<Bank>(provider => provider.GetRequiredService<TBank>());
    }

    private static async Task<IResult> TransferAsync(string note, Bank db)
    {
        Account[] accounts = await db.Set<Account>().ToArrayAsync();
        Random.Shared.Shuffle(accounts);
        foreach ((Account account, decimal amount) in accounts.Zip([-1.25m, 1.25m]))
        {
            (account.Balance, account.Version) = (account.Balance + amount, account.Version + 1);
            account.Entries.Add(new Entry { Note = note, Amount = amount });
        }

        try
        {
            return Results.Ok(await db.SaveChangesAsync());
        }
        catch (DbUpdateConcurrencyException)
        {
            return Results.Conflict();
        }
    }

    /// <summary>All threads together write enough for SQLite's write-ahead log to be truncated.</summary>
    private static int SaveScan(Bank db)
    {
        db.Add(new Scan { Id = Random.Shared.Next(4) == 0 ? db.Set<Scan>().Max(s => (int?)s.Id) ?? 0 : 0, Bytes = new byte[12_000] });
        try
        {
            return db.SaveChanges();
        }
        catch (DbUpdateException)
        {
            // A duplicate key takes the path that looks up SQLite's message.
            return 1;
        }
    }
}

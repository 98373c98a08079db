using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;
using SQLitePCL;

namespace DEngine.EntityFrameworkCore.Tests.Processes;

/// <summary>The rows that one transaction has read.</summary>
internal sealed record TellerState(Wallet[] Wallets, Payment[] Payments, int Scans);

/// <summary>
/// The part of the <see cref="BankApplication"/> that uses explicit transactions. Nothing else protects its rows: they have no concurrency tokens, and the
/// numbers of payments have no unique index.
/// </summary>
internal static class Teller
{
    public const int InitialBalance = 1000;

    public static readonly int PaymentsPerThread = TestSize.Of(1, 10);

    private static readonly SemaphoreSlim Resumed = new(0);

    public static void MapTeller(this WebApplication app)
    {
        RouteGroupBuilder routes = app.MapGroup("/teller");
        routes.MapPost("/pay/{note}", (Bank db, string note, bool pauses) => CommitAsync(db, () => PayAsync(db, note, pauses)));
        routes.MapPost("/resume", () => Resumed.Release());
        routes.MapPost("/state", (Bank db) => CommitAsync(db, async () =>
            new TellerState(await db.Set<Wallet>().ToArrayAsync(), await db.Set<Payment>().ToArrayAsync(), await db.Set<Scan>().CountAsync())));
        routes.MapPost("/add-scan", (Bank db) => CommitAsync(db, () => db.Add(new Scan { Bytes = new byte[600_000] }).Context.SaveChangesAsync()));
        routes.MapPost("/delete-scan", (Bank db) => CommitAsync(db, async () =>
            await db.Remove(new Scan { Id = await db.Set<Scan>().MinAsync(scan => scan.Id), Bytes = [] }).Context.SaveChangesAsync()));
        routes.MapPost("/threads", (IServiceScopeFactory scopes) => BankApplication.RunOnWholePoolAsync(scopes, PaymentsPerThread, Pay));
    }

    private static async Task<IResult> CommitAsync<T>(Bank db, Func<Task<T>> work)
    {
        try
        {
            await using IDbContextTransaction transaction = await db.Database.BeginTransactionAsync();
            T result = await work();
            await transaction.CommitAsync();
            return Results.Ok(result);
        }
        catch (Exception failure) when (failure.GetBaseException() is SqliteException { SqliteErrorCode: raw.SQLITE_BUSY } busy)
        {
            return Results.Conflict(busy.Message);
        }
    }

    private static async Task<int> PayAsync(Bank db, string note, bool pauses)
    {
        Payment payment = Move(await db.Set<Wallet>().ToArrayAsync(), note);
        await db.SaveChangesAsync();
        payment.Number = (await db.Set<Payment>().MaxAsync(other => (int?)other.Number) ?? 0) + 1;
        await db.Add(payment).Context.SaveChangesAsync();
        if (pauses)
        {
            Console.WriteLine($"{note} holds the lock");
            await Resumed.WaitAsync();
        }

        return payment.Number;
    }

    private static int Pay(Bank db)
    {
        // On a busy machine, the queue for the lock can take longer than the default timeout.
        db.Database.SetCommandTimeout(0);
        using IDbContextTransaction transaction = db.Database.BeginTransaction();
        Payment payment = Move([.. db.Set<Wallet>()], $"{Guid.NewGuid()}");
        payment.Number = (db.Set<Payment>().Max(other => (int?)other.Number) ?? 0) + 1;
        db.Add(payment).Context.SaveChanges();
        transaction.Commit();
        return 1;
    }

    private static Payment Move(Wallet[] wallets, string note)
    {
        Random.Shared.Shuffle(wallets);
        wallets[0].Balance--;
        wallets[1].Balance++;
        return new Payment { Note = note, Payer = wallets[0].Id, Payee = wallets[1].Id };
    }
}

using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;

namespace DEngine.EntityFrameworkCore.Tests.Processes;

/// <summary>How many callers of a <see cref="Burst"/> have waited, how many have saved their row, and how many rows there were afterward.</summary>
internal sealed record BurstOutcome(int Waited, int Saved, int Rows);

/// <summary>The part of the <see cref="BankApplication"/> that starts many callers, each with its own context, while a transaction makes them wait.</summary>
internal static class Burst
{
    public static async Task<BurstOutcome> RunAsync(int count, Bank holder, IServiceScopeFactory scopes)
    {
        await using IDbContextTransaction transaction = await holder.Database.BeginTransactionAsync();
        List<Task<int>> callers = [];
        for (int i = 0; i < count; i++)
        {
            callers.Add(SaveAsync(scopes));

            // A transaction that runs no statement loses the lock.
            if (i % 100 == 0) await holder.Set<Scan>().CountAsync();
        }

        int waited = callers.Count(caller => !caller.IsCompleted);
        await holder.Add(new Scan { Bytes = [] }).Context.SaveChangesAsync();
        await transaction.CommitAsync();
        return new BurstOutcome(waited, (await Task.WhenAll(callers)).Sum(), await holder.Set<Scan>().CountAsync());
    }

    private static async Task<int> SaveAsync(IServiceScopeFactory scopes)
    {
        await using AsyncServiceScope scope = scopes.CreateAsyncScope();
        Bank db = scope.ServiceProvider.GetRequiredService<Bank>();
        db.Database.SetCommandTimeout(0);
        try
        {
            return await db.Add(new Scan { Bytes = [] }).Context.SaveChangesAsync();
        }
        catch (OverloadedException)
        {
            return 0;
        }
    }
}

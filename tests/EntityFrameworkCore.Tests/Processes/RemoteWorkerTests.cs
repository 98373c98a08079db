using System.Collections.Concurrent;
using System.Data.Common;
using Dapper;
using DEngine.Server.Tests.Processes;
using Microsoft.Data.Sqlite;
using SQLitePCL;
using static DEngine.Tests.Shared.ApplicationProcesses;

namespace DEngine.EntityFrameworkCore.Tests.Processes;

/// <summary>Programs that have no node use the database of real processes.</summary>
[Collection(nameof(BankApplication))]
public sealed class RemoteWorkerTests : IDisposable
{
    private const string Numbers = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n)";

    private static readonly string[] SmallHeap = ["/usr/bin/env", "DOTNET_GCHeapHardLimit=0x20000000"];

    private readonly TellerProcesses _bank = new();

    public void Dispose() => _bank.Dispose();

    [Fact]
    public async Task A_worker_keeps_its_total_and_applies_nothing_twice_while_each_node_in_turn_is_killed()
    {
        await _bank.OpenAsync();
        await using var source = DEngineDataSource.Create($"{string.Join(',', Nodes.Select(_bank.EndpointOf))},database=bank,requestTimeout=60s");
        await using DbConnection check = source.CreateConnection();
        await check.ExecuteAsync("CREATE TABLE pots (id INTEGER PRIMARY KEY, coins); INSERT INTO pots VALUES (1, 0), (2, 0); CREATE TABLE moves (note)");
        ConcurrentDictionary<string, bool?> outcomes = [];
        using var stop = new CancellationTokenSource();
        Task[] workers = [.. Enumerable.Range(0, 4).Select(worker => WorkAsync(usesTransaction: worker % 2 == 0))];
        try
        {
            for (int round = 0; round < TestSize.Of(2, 9); round++)
            {
                await UntilMoreMovesAsync();
                int node = source.Remote!.Current + 1;
                await _bank[node].KillAsync();
                await UntilMoreMovesAsync();
                _bank.Start(node);
                await _bank.PayAsync(node);
            }
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(workers);
        }

        string[] moves = [.. await check.QueryAsync<string>("SELECT note FROM moves")];
        Assert.Distinct(moves);
        Assert.Equal([-moves.Length, moves.Length], await check.QueryAsync<int>("SELECT coins FROM pots ORDER BY id"));
        Assert.All(outcomes.Where(outcome => outcome.Value is not null), outcome => Assert.Equal(outcome.Value, moves.Contains(outcome.Key)));

        Task UntilMoreMovesAsync()
        {
            int goal = Committed() + 30;
            return Waiting.UntilAsync(() => Committed() >= goal || workers.Any(worker => worker.IsFaulted));

            int Committed() => outcomes.Values.Count(outcome => outcome == true);
        }

        async Task WorkAsync(bool usesTransaction)
        {
            string[] steps =
                ["UPDATE pots SET coins = coins - 1 WHERE id = 1", "INSERT INTO moves VALUES (@note)", "UPDATE pots SET coins = coins + 1 WHERE id = 2"];
            while (!stop.IsCancellationRequested)
            {
                string note = $"{Guid.NewGuid()}";
                try
                {
                    await using DbConnection db = await source.OpenConnectionAsync();
                    await using DbTransaction? transaction = usesTransaction ? await db.BeginTransactionAsync() : null;
                    foreach (string sql in usesTransaction ? steps : [string.Join(';', steps)]) await db.ExecuteAsync(sql, new { note });
                    await (transaction?.CommitAsync() ?? Task.CompletedTask);
                    outcomes[note] = true;
                }
                catch (Exception failure) when (failure is DEngineException or SqliteException { SqliteErrorCode: raw.SQLITE_BUSY })
                {
                    outcomes[note] = failure is UnknownOutcomeException ? null : false;
                }
            }
        }
    }

    [Fact]
    public async Task A_killed_worker_frees_the_lock_and_a_million_rows_stream_between_small_heaps()
    {
        foreach (int node in Nodes) _bank.Start(node, around: SmallHeap);
        await _bank.OpenAsync();
        string[] sql = [RealNode.Executable, "sql", "bank", "-e", _bank.EndpointOf(1), "--write", "--wait"];
        await using var db = new DEngineConnection($"{_bank.EndpointOf(2)},database=bank,requestTimeout=60s,silenceTimeout=60s");
        await db.ExecuteAsync("CREATE TABLE jobs (state)");
        using (RealNode worker = RealNode.Run([.. sql, $"BEGIN; INSERT INTO jobs VALUES ('half done'); {Numbers} SELECT count(*) FROM n"]))
        {
            await Waiting.UntilAsync(() => Record.Exception(() => db.Execute("DELETE FROM jobs WHERE 0", commandTimeout: 1)) is SqliteException);
            await worker.KillAsync();
        }

        // The statement would run for 30 seconds if the node had not noticed.
        await db.ExecuteAsync("INSERT INTO jobs VALUES ('next')", commandTimeout: 15);
        Assert.Equal(["next"], await db.QueryAsync<string>("SELECT state FROM jobs"));

        // Together, the rows would need more than the heap.
        string million = $"{Numbers} SELECT i, printf('%.*c', {TestSize.Of(250, 1000)}, 'x') FROM n LIMIT 1000000";
        using RealNode reader = RealNode.Run([.. SmallHeap, "/bin/sh", "-c", "\"$@\" | wc -l", "sh", .. sql, "--csv", "--no-header", million]);
        await reader.WaitForExitAsync();
        Assert.Equal("1000000", reader.Output.Trim());
    }
}

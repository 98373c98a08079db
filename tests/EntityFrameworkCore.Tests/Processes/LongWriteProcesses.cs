using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text.Json;
using DEngine.Server.Tests.Processes;
using Microsoft.Data.Sqlite;

namespace DEngine.EntityFrameworkCore.Tests.Processes;

/// <summary>Three processes of the <see cref="BankApplication"/> that run <see cref="LongWrites"/>, and their operator.</summary>
internal sealed class LongWriteProcesses : BankProcesses
{
    private const int Stamps = 2000;

    /// <summary>The processor time that the migration takes on each node.</summary>
    private static readonly TimeSpan MigrationTime = TimeSpan.FromSeconds(TestSize.Of(6, 60));

    /// <summary>The replicas share the processors, and a fault makes them start again.</summary>
    private static readonly TimeSpan MigrationLimit = (2 * Waiting.Limit) + (20 * MigrationTime);

    public LongWriteProcesses() => Http.Timeout = MigrationLimit;

    /// <summary>Returns SQL that stores random rows throughout <see cref="MigrationTime"/>, and fails if it runs twice.</summary>
    public static string CreateLongMigration()
    {
        const int SampleSteps = 50_000;
        TimeSpan fastest = Enumerable.Range(0, 20).Min(_ =>
        {
            using var plain = new SqliteConnection("Data Source=:memory:");
            plain.Open();
            using var sample = new SqliteCommand(Sql(SampleSteps, rows: 1), plain);
            long began = Stopwatch.GetTimestamp();
            sample.ExecuteNonQuery();
            return Stopwatch.GetElapsedTime(began);
        });
        return Sql((long)(SampleSteps * (MigrationTime / fastest)), Stamps);

        static string Sql(long steps, int rows) => $"""
            CREATE TABLE Stamp (Id INTEGER PRIMARY KEY, Bytes BLOB NOT NULL);
            WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {steps / rows * rows})
            INSERT INTO Stamp SELECT i, randomblob(1000) FROM n WHERE i % {steps / rows} = 0;
            """;
    }

    /// <summary>Sends one request for a write.</summary>
    /// <returns>SQLite's result code, or null if the outcome is unknown.</returns>
    public async Task<int?> WriteAsync(int node, string path)
    {
        try
        {
            // HttpClient may repeat a request that has no content.
            using var content = new StringContent("once");
            using HttpResponseMessage response = await Http.PostAsync(Web(node, path), content);
            return response.IsSuccessStatusCode ? int.Parse(await response.Content.ReadAsStringAsync(), CultureInfo.InvariantCulture) : null;
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    /// <summary>Returns the entry that a node has been running for some time, or null if there is none or the node does not respond.</summary>
    public async Task<long?> FindLongWriteAsync(int node)
    {
        try
        {
            using HttpResponseMessage response = await Http.GetAsync(new Uri($"http://{EndpointOf(node)}/machines/show?name=bank"));
            if (response.StatusCode != HttpStatusCode.OK) return null;
            JsonElement backlog = JsonElement.Parse(await response.Content.ReadAsStringAsync()).GetProperty("backlog");
            bool isLong = backlog.TryGetProperty("running_ms", out JsonElement time) && time.GetInt64() >= 500;
            return isLong ? backlog.GetProperty("running_index").GetInt64() : null;
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    /// <summary>Waits until the nodes are all in the middle of the same write, and returns its entry.</summary>
    public async Task<long> UntilRunningAsync(params int[] nodes)
    {
        long?[] entries = [];
        await Waiting.UntilAsync(
            async () => (entries = await Task.WhenAll(nodes.Select(FindLongWriteAsync))).Distinct().ToArray() is [not null],
            () => $"running: {string.Join(", ", entries)}{Logs()}",
            2 * Waiting.Limit);
        return entries[0]!.Value;
    }

    /// <summary>Runs the command line once against a node.</summary>
    /// <returns>Its output.</returns>
    public async Task<string> OperateAsync(int node, int exitCode, params string[] arguments)
    {
        using RealNode command = RealNode.Run([RealNode.Executable, .. arguments, "--endpoints", EndpointOf(node)]);
        int actual = await command.WaitForExitAsync();
        Assert.True(actual == exitCode, $"dengine {string.Join(' ', arguments)} exited with {actual}: {command.Output}{Logs()}");
        return command.Output;
    }

    /// <summary>Waits for the migration on every node, and checks that it has stored the same rows there, and that the database accepts writes.</summary>
    public async Task AssertMigratedAsync()
    {
        List<string> stamps = [];
        foreach (int node in Nodes)
        {
            string body = "";
            await Waiting.UntilAsync(async () => (body = await TryReadStampsAsync(node)) != "", Logs, MigrationLimit);
            Assert.Equal(Stamps, JsonElement.Parse(body).GetProperty("rows").GetInt32());
            stamps.Add(body);
        }

        Assert.Single(stamps.Distinct());
        await AssertSameRowsAsync(migrations: 2);
    }

    /// <summary>Checks that every node accepts a transfer, and that all of them then have the same rows, with every acknowledged transfer.</summary>
    public async Task AssertSameRowsAsync(int migrations)
    {
        foreach (int node in Nodes) await TransferAsync(1, node);
        await AssertAllTransfersAsync(migrations);
        JsonElement[] states = await Task.WhenAll(Nodes.Select(node => RequestAsync(HttpMethod.Get, node, "state")));
        Assert.Single(states.Select(state => state.GetRawText()).Distinct());
    }

    private async Task<string> TryReadStampsAsync(int node)
    {
        try
        {
            return await Http.GetStringAsync(Web(node, "stamps"));
        }
        catch (HttpRequestException)
        {
            return "";
        }
    }
}

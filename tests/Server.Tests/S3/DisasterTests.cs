using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using DEngine.Archive;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Processes;
using DEngine.Storage.Archive;
using Xunit.Abstractions;

namespace DEngine.Server.Tests.S3;

/// <summary>Three real nodes with the default interval and timeouts, a real S3 server, and then the loss of every disk.</summary>
[Trait("Size", "Long")]
public sealed class DisasterTests(S3Server server, ITestOutputHelper output) : IClassFixture<S3Server>
{
    private static readonly TimeSpan HalfOfOutage = TimeSpan.FromSeconds(30);
    private static readonly string[] WithDebugLogging = ["env", "LOG_LEVEL=debug"];

    private readonly string _location = server.LocationOf("production");
    private readonly List<(string[] Option, string State)> _points = [];
    private readonly List<string> _output = [];

    [S3Fact]
    public async Task After_kills_an_S3_outage_and_the_loss_of_all_disks_five_restore_points_match_what_the_writer_saw()
    {
        using BackupArchive archive = new(_location, new EngineServices().WithS3());
        using (RealCluster cluster = await RealCluster.StartAsync(3, $"""
            [backup]
            to = "{_location}"
            [raft.snapshot]
            max_log_entries_before_snapshot = 200
            retained_log_entries = 10
            {RealCluster.DefaultTimeouts}
            """, WithDebugLogging))
        {
            await UntilListedAsync(archive, 1);
            await using (Writer writer = new(cluster.Addresses))
            {
                await writer.WaitForMoreWritesAsync();
                _points.Add(await writer.MarkRevisionAsync());
                for (int kill = 0; kill < 3; kill++) await KillLeaderAndMeasureArchiveDelayAsync(cluster, writer, archive);
                _points.Add(await writer.MarkTimeAsync());

                // First S3 hangs with its connections open, and then it is gone.
                int checkpoints = CountCheckpoints(cluster);
                await server.Process.SignalAsync("STOP");
                await Task.WhenAll(Task.Delay(HalfOfOutage), KillAndMarkAsync(writer.MarkTimeAsync));
                await server.Process.KillAsync();
                await Task.WhenAll(Task.Delay(HalfOfOutage), KillAndMarkAsync(writer.MarkRevisionAsync));
                checkpoints = CountCheckpoints(cluster) - checkpoints;
                Assert.True(checkpoints > 6, $"Only {checkpoints} checkpoints were written during the outage.");
                server.Start();
                long back = Stopwatch.GetTimestamp();
                await UntilListedAsync(archive, writer.Last.Revision);
                output.WriteLine(
                    $"{checkpoints} checkpoints during the outage; caught up {Stopwatch.GetElapsedTime(back).TotalSeconds:0.0} s after S3 was started again");

                await KillLeaderAndMeasureArchiveDelayAsync(cluster, writer, archive);
                _points.Add(await writer.MarkRevisionAsync());
                await UntilListedAsync(archive, writer.Last.Revision);

                async Task KillAndMarkAsync(Func<Task<(string[], string)>> mark)
                {
                    await writer.WaitForMoreWritesAsync();
                    await RestartAsync(cluster, writer, await KillLeaderAsync(cluster));
                    _points.Add(await mark());
                }
            }

            for (int node = 1; node <= 3; node++) await cluster[node].KillAsync();
            for (int node = 1; node <= 3; node++) Directory.Delete(cluster.DataOf(node), recursive: true);
            for (int node = 1; node <= 3; node++) _output.AddRange(cluster[node].Output, cluster.LogOf(node));
        }

        output.WriteLine($"{Assert.Single(await archive.ListAsync())}");
        foreach ((string[] option, string state) in _points) Assert.Equal(state, await RestoreAsync(_location, option));
        Assert.Equal(5, _points.DistinctBy(static point => point.State).Count());
        Assert.Contains(_output, static text => text.Contains("the archive s3://backups/production: ", StringComparison.Ordinal));
        Assert.DoesNotContain(
            _output, static text => text.Contains(AwsEnvironment.SecretKey, StringComparison.Ordinal) || text.Contains("Signature=", StringComparison.Ordinal));
    }

    [S3Fact]
    public async Task Five_restore_points_of_an_encrypted_archive_match_the_writes_despite_merges_leader_kills_and_a_new_key()
    {
        string location = server.LocationOf("encrypted"), keys = Path.GetTempFileName();
        try
        {
            List<string> ids = [BackupArchive.AddKey(keys)];
            using BackupArchive archive = new(location, new EngineServices().WithS3());
            using RealCluster cluster =
                await RealCluster.StartAsync(3, $"[backup]\nto = '{location}'\ninterval_secs = 1\nencryption_key_path = '{keys}'", WithDebugLogging);
            await UntilListedAsync(archive, 1);
            await using (Writer writer = new(cluster.Addresses))
            {
                for (int point = 0; point < 5; point++)
                {
                    if (point == 2)
                    {
                        long first = long.Parse(_points[0].Option[1], CultureInfo.InvariantCulture);
                        await Waiting.UntilAsync(() => ArchiveCatalog.Read(archive.Files).Files.Any(file => file.Tier > 0 && file.Last.Index >= first));

                        // Only the nodes that are restarted from here on have the new key.
                        ids.Add(BackupArchive.AddKey(keys));
                    }

                    await RestartAsync(cluster, writer, await KillLeaderAsync(cluster));
                    _points.Add(await (point % 2 == 0 ? writer.MarkRevisionAsync() : writer.MarkTimeAsync()));
                }

                await writer.WaitForMoreWritesAsync();
                await UntilListedAsync(archive, writer.Last.Revision);
                foreach ((string[] option, string state) in _points) Assert.Equal(state, await RestoreAsync(location, [.. option, "--archive-key", keys]));
            }

            Assert.Equal(5, _points.DistinctBy(static point => point.State).Count());
            Session verified = await Session.Run("backup", "verify", "--from", location, "--archive-key", keys);
            Assert.Equal((0, ""), (verified.ExitCode, verified.Error));
            Session keyless = await Session.Run("backup", "verify", "--from", location);
            Assert.Equal(1, keyless.ExitCode);
            Assert.Contains(ids[0], keyless.Out, StringComparison.Ordinal);
            for (int node = 1; node <= 3; node++) _output.AddRange(cluster[node].Output, cluster.LogOf(node));
            Assert.All(ids, id => Assert.Contains(_output, text => text.Contains($"with the key {id}", StringComparison.Ordinal)));
            Assert.All(KeyFile.Read(keys).Keys, key => Assert.DoesNotContain(_output, text => text.Contains(key.ToLine()[^32..], StringComparison.Ordinal)));
        }
        finally
        {
            File.Delete(keys);
        }
    }

    private static int CountCheckpoints(RealCluster cluster) => Enumerable.Range(1, 3).Sum(node => Regex.Count(cluster.LogOf(node), "Saved a snapshot"));

    private static async Task UntilListedAsync(BackupArchive archive, long revision)
    {
        string last = "";
        await Waiting.UntilAsync(IsListedAsync, () => last);

        async Task<bool> IsListedAsync()
        {
            try
            {
                IReadOnlyList<RestorableSpan> spans = await archive.ListAsync();
                last = string.Join('\n', spans);
                return spans.Any(span => span.LastRevision >= revision);
            }
            catch (IOException outage)
            {
                last = outage.Message;
                return false;
            }
        }
    }

    private static async Task RestartAsync(RealCluster cluster, Writer writer, int node)
    {
        await writer.WaitForMoreWritesAsync();
        cluster.Start(node, WithDebugLogging);
        await Waiting.UntilAsync(async () => await Record.ExceptionAsync(() => cluster.ViewOfAsync(node)) is null, () => cluster[node].Output);
        await writer.WaitForMoreWritesAsync();
    }

    private async Task<int> KillLeaderAsync(RealCluster cluster)
    {
        int leader = await cluster.LeaderAsync();
        await cluster[leader].KillAsync();
        _output.Add(cluster[leader].Output);
        return leader;
    }

    /// <summary>
    /// Kills the leader, and prints how long its last writes take to appear in the archive. This is the worst case: the leader dies with writes that
    /// have waited for most of a backup interval.
    /// </summary>
    private async Task KillLeaderAndMeasureArchiveDelayAsync(RealCluster cluster, Writer writer, BackupArchive archive)
    {
        await UntilListedAsync(archive, writer.Last.Revision);
        (long Revision, long At) oldest = writer.Last;
        await Task.Delay(TimeSpan.FromSeconds(4));
        int leader = await KillLeaderAsync(cluster);
        (long Revision, long At) newest = writer.Last;
        await UntilListedAsync(archive, newest.Revision);
        output.WriteLine($"node {leader} killed; listed {Stopwatch.GetElapsedTime(newest.At).TotalSeconds:0.0} s after its last acknowledgement, "
            + $"and at most {Stopwatch.GetElapsedTime(oldest.At).TotalSeconds:0.0} s after the first since its last run");
        await RestartAsync(cluster, writer, leader);
    }

    private async Task<string> RestoreAsync(string location, string[] option)
    {
        using RealCluster cluster = new(nodes: 1);
        Session restore = await Session.Run(["snapshot", "restore", "--from", location, .. option, "--config", cluster.Configure(1)]);
        Assert.True(restore.ExitCode == 0, restore.Error);
        _output.AddRange(restore.Out, restore.Error);
        output.WriteLine($"{string.Join(' ', option)}: {restore.Out}");
        cluster.Start(1);
        _ = await cluster.LeaderAsync();
        await using DEngineClient client = new(new DEngineClientOptions { Endpoints = cluster.Addresses, RequestTimeout = RealCluster.WaitLimit });
        return string.Join(
            '\n', await client.ScanAllAsync(KeyRange.Prefix("k")).Select(static entry => $"{entry.KeyText}={entry.ValueText}@{entry.Revision}").ToArrayAsync());
    }

    /// <summary>
    /// Puts and deletes, one after the other, and keeps the state that their acknowledgements imply. Its Mark methods return a restore point: the
    /// command-line option that selects it, and the state that a restore must produce.
    /// </summary>
    private sealed class Writer : IAsyncDisposable
    {
        /// <summary>
        /// The time of a restore point is taken in the middle of a pause in the writes. The cluster stamps a write somewhere between its request and its
        /// response, so without the pause it would be unclear which writes precede that time.
        /// </summary>
        private static readonly TimeSpan HalfOfPause = TimeSpan.FromMilliseconds(500);

        private readonly DEngineClient _client;
        private readonly SortedDictionary<string, string> _state = new(StringComparer.Ordinal);
        private readonly SemaphoreSlim _turn = new(1);
        private readonly Task _writing;
        private volatile Tuple<long, long> _last = new(0, 0);
        private volatile int _count;
        private volatile bool _isStopped;

        public Writer(IReadOnlyList<string> addresses)
        {
            _client = new DEngineClient(new DEngineClientOptions { Endpoints = addresses, RequestTimeout = RealCluster.WaitLimit });
            _writing = Task.Run(WriteAsync);
        }

        /// <summary>The last put that was acknowledged, with a timestamp of <see cref="Stopwatch"/>.</summary>
        public (long Revision, long At) Last => _last.ToValueTuple();

        private string State => string.Join('\n', _state.Select(static entry => $"{entry.Key}={entry.Value}"));

        /// <summary>Waits for 250 more writes, which is enough for a checkpoint.</summary>
        public async Task WaitForMoreWritesAsync()
        {
            int goal = _count + 250;
            await Waiting.UntilAsync(() => _count >= goal || _writing.IsCompleted);
            if (_writing.IsCompleted) await _writing;
        }

        public Task<(string[], string)> MarkRevisionAsync() => RunExclusivelyAsync<(string[], string)>(async () =>
        {
            await PutAsync("k-mark");
            return (["--revision", $"{Last.Revision}"], State);
        });

        public Task<(string[], string)> MarkTimeAsync() => RunExclusivelyAsync<(string[], string)>(async () =>
        {
            await Task.Delay(HalfOfPause);
            string time = DateTime.UtcNow.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);
            await Task.Delay(HalfOfPause);
            return (["--at", time], State);
        });

        public async ValueTask DisposeAsync()
        {
            _isStopped = true;
            await using (_client)
            using (_turn) await _writing;
        }

        private async Task WriteAsync()
        {
            for (Random random = new(1); !_isStopped; await Task.Delay(5))
            {
                _count = await RunExclusivelyAsync(async () =>
                {
                    string key = $"k{random.Next(500)}";
                    if (random.Next(4) > 0) await PutAsync(key);
                    else Assert.Equal(_state.Remove(key), (await _client.DeleteAsync(key)).Succeeded);
                    return _count + 1;
                });
            }
        }

        private async Task PutAsync(string key)
        {
            long revision = await _client.PutAsync(key, $"{_count}");
            (_state[key], _last) = ($"{_count}@{revision}", new(revision, Stopwatch.GetTimestamp()));
        }

        private async Task<T> RunExclusivelyAsync<T>(Func<Task<T>> work)
        {
            await _turn.WaitAsync();
            try
            {
                return await work();
            }
            finally
            {
                _ = _turn.Release();
            }
        }
    }
}

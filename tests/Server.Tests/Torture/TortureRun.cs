using System.Diagnostics;
using DEngine.Server.Tests.FrontEnds;
using DEngine.Server.Tests.Processes;
using DEngine.Server.Tests.Torture.Checking;
using DEngine.Server.Tests.Torture.Faults;
using DEngine.Server.Tests.Torture.Load;

namespace DEngine.Server.Tests.Torture;

/// <summary>
/// One run of <c>make torture</c>. In its first half the nodes run the plain server. They are then restarted, under load and faults, as an
/// application that embeds a node and the <c>Ledger</c> service, and that service is called too. docs/internals/contributing.md describes
/// what is checked.
/// </summary>
internal sealed class TortureRun : IDisposable
{
    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(45);

    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly TaskGroup _tasks = new();
    private readonly TorturePlan _plan;
    private readonly Action<string> _log;
    private readonly TextWriter _file;
    private readonly TortureCluster _cluster;
    private readonly History _store, _service;
    private readonly StoreHistoryChecker _checker;
    private readonly Workload _workload;

    /// <param name="plan">What to do.</param>
    /// <param name="parent">Gets a new directory for history, logs and archive, which is kept only if the run fails.</param>
    /// <param name="log">Receives the progress and the counts.</param>
    public TortureRun(TorturePlan plan, string parent, Action<string> log)
    {
        (_plan, _log) = (plan, log);
        Folder = Directory.CreateDirectory(Path.Combine(parent, $"seed-{plan.Seed}-{Cases.Fresh()}")).FullName;
        _file = TextWriter.Synchronized(File.CreateText(Path.Combine(Folder, "history.txt")));
        _cluster = new TortureCluster(Folder, plan);
        (_store, _service) = (new History(() => _clock.Elapsed, _file), new History(() => _clock.Elapsed, _file));
        _checker = new StoreHistoryChecker(_store, Tally);
        _workload = new Workload(plan, _cluster, _tasks, _store, _service);
    }

    public string Folder { get; }

    public Tally Tally { get; } = new();

    /// <returns>The failure, or null if the run passed.</returns>
    public async Task<Exception?> RunAsync(CancellationToken interrupted = default)
    {
        _log($"Seed {_plan.Seed}, {_plan.Duration.TotalMinutes:0.#} minutes, {_plan.Mode.Name}, up to {_plan.Rate} calls a second.");
        if (_plan.FullDiskSkipReason is { } why) _log($"Full disks are left out: {why}.");
        _log($"The nodes are {RealNode.Executable}, {(RealNode.IsNative ? "a native file" : "on the .NET runtime")}.");
        _ = _tasks.Start(async () =>
        {
            using var either = CancellationTokenSource.CreateLinkedTokenSource(interrupted, _tasks.Abort);
            await Task.Delay(Timeout.Infinite, either.Token);
        });
        Exception? failure = await _tasks.RunAsync(PlayAsync);
        _cluster.Dispose();
        await _file.DisposeAsync();
        foreach (string line in Tally.Lines()) _log(line);
        if (failure is null) Directory.Delete(Folder, recursive: true);
        return failure;
    }

    public void Dispose()
    {
        _cluster.Dispose();
        _file.Dispose();
        _tasks.Dispose();
    }

    private async Task PlayAsync()
    {
        CancellationToken abort = _tasks.Abort;
        _ = _tasks.Start(SuperviseAsync);
        await _cluster.FormAsync(abort);
        await _workload.PrepareAsync();

        using CancellationTokenSource faultsEnd = CancellationTokenSource.CreateLinkedTokenSource(abort), callsEnd =
            CancellationTokenSource.CreateLinkedTokenSource(abort);
        (CancellationToken stopFaults, CancellationToken stopCalls) = (faultsEnd.Token, callsEnd.Token);
        Nemesis nemesis = new(_cluster, Tally, Note, abort);
        TimeSpan pauseMax = _plan.Duration / 2 < PauseMax ? _plan.Duration / 2 : PauseMax;
        Task storeCalls = _workload.CallStoreAsync(stopCalls);
        var faults = Task.WhenAll(
            Nemesis.LanesOf(_plan).Select((lane, i) => _tasks.Start(() => nemesis.RunAsync(lane, new Random(_plan.Seed + i + 1), pauseMax, stopFaults))));
        await Task.Delay(_plan.Duration / 2, abort);
        Log("The nodes are restarted as an application with a service, on the .NET runtime.");
        await new MemberChanges(_cluster, abort).RestartAsApplicationAsync();
        Task serviceCalls = _workload.CallServiceAsync(stopCalls);
        await Task.Delay(_plan.Duration / 2, abort);
        await faultsEnd.CancelAsync();
        await faults;
        await callsEnd.CancelAsync();
        await Task.WhenAll(storeCalls, serviceCalls);
        abort.ThrowIfCancellationRequested();

        Log("All faults are healed.");
        FinalPhase ending = new(_cluster, _workload, _store, abort);
        long last = await ending.ConvergeAsync();
        lock (_checker) _checker.Finish();
        Ledger.Head ledger = LedgerHistoryChecker.Check(_service.Take().Calls, [.. _workload.Reader.Entries], Tally);
        long bytes = _checker.State.Rows.Sum(row => Values.LengthOf(row.Value));
        Log($"The replicas agree with the model: {_checker.State.Rows.Count()} keys with {bytes / (double)TortureCluster.CacheBytes:0.0} times the cache, "
            + $"and {ledger.Count} events.");
        await ending.RestoreAsync(last, _checker.State, ledger);
        Log($"The archive restores revision {last} exactly, with the service.");
        if (_plan.IsLong && Missing(bytes).ToArray() is [_, ..] missing) throw new FindingException($"a long run has lacked: {string.Join(", ", missing)}");
    }

    /// <summary>Checks during the run, so that a failure ends it while the logs still cover it.</summary>
    private async Task SuperviseAsync()
    {
        for (int minutes = 1; ; await Task.Delay(500, _tasks.Abort))
        {
            _cluster.ThrowIfAnyEnded();
            lock (_checker) _checker.CatchUp();
            if (_clock.Elapsed.TotalMinutes < minutes) continue;
            minutes++;
            Log($"{Tally.Checked} answers judged, {Tally.SumOf(Tally.Faults)} faults, revision {_store.SeenThrough}");
        }
    }

    private IEnumerable<string> Missing(long bytes) =>
    [
        .. from kind in Enum.GetValues<CallKind>()
           from frontEnd in Link.FrontEnds
           where Tally[kind, frontEnd] == 0 && kind != CallKind.Compact && (kind, frontEnd) is not (CallKind.Command or CallKind.Query, FrontEnd.Grpc)
           select $"{kind} by {frontEnd}",
        .. Nemesis.ExpectedOf(_plan).Concat(Tally.Rarities).Where(count => Tally[count.Group, count.Name] == 0).Select(count => count.Name),
        .. bytes < 2 * TortureCluster.CacheBytes ? ["more data than cache"] : Array.Empty<string>(),
        .. Tally[Tally.Unjudged, "answers"] > Tally.Checked / 20 ? ["a verdict on nineteen answers of twenty"] : Array.Empty<string>(),
    ];

    /// <summary>Writes a line to the history, with the time of day so that it can be matched to the nodes' logs.</summary>
    private void Note(string line) => _file.WriteLine($"--- {_clock.Elapsed.TotalSeconds:0.000} s, {DateTime.UtcNow:HH:mm:ss.fff}: {line}");

    private void Log(string line)
    {
        Note(line);
        _log($"{_clock.Elapsed.TotalSeconds,5:0} s  {line}");
    }
}

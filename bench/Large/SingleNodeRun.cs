using System.Diagnostics;
using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd.Systems;

namespace DEngine.Bench.Large;

/// <summary>
/// One node's part in <see cref="LargeRounds"/>. The node is suspended between steps. After a failure it gets no more writes, but what it has acknowledged is
/// still verified.
/// </summary>
internal sealed class SingleNodeRun : IDisposable
{
    private readonly NodeGroup _group;
    private readonly WrittenKeys _ledger;
    private readonly NodeFigures _figures;
    private readonly PeakMeter _disk;
    private readonly List<(int Puts, TimeSpan Took, TimeSpan Processor)> _turns = [];
    private LargeStoreClient _client;
    private BulkLoad _load;
    private PeakMeter? _memory;

    public SingleNodeRun(NodeFigures figures, int dataMb, DirectoryInfo data)
    {
        _figures = figures;
        _group = new NodeGroup(figures.Product, data, 1) { StartupTimeout = TimeSpan.FromMinutes(10) };
        _ledger = WrittenKeys.OfLargeValues(dataMb);
        _disk = PeakMeter.OfDisk(_group.Root);
        _client = new LargeStoreClient(_group.Endpoints[0]);
        _load = new BulkLoad(_client, _ledger);
    }

    public Task StartAsync(CancellationToken cancellationToken) => StepAsync(() => LaunchAsync(cancellationToken), cancellationToken);

    public Task FillAsync(int first, int end, CancellationToken cancellationToken) =>
        TakeTurnAsync(end - first, () => _load.FillAsync(first, end, cancellationToken), cancellationToken);

    /// <param name="puts">A multiple of <see cref="BulkLoad.ConcurrentPuts"/>.</param>
    /// <param name="compacts">Whether to compact all history afterward, within the same turn.</param>
    /// <param name="cancellationToken">Ends the run.</param>
    public Task OverwriteAsync(int puts, bool compacts, CancellationToken cancellationToken) => TakeTurnAsync(
        puts,
        async () =>
        {
            await _load.OverwriteAsync(puts, cancellationToken);
            if (compacts) await _client.CompactAsync(cancellationToken);
        },
        cancellationToken);

    /// <summary>
    /// Records the figures of the turns (bursts of writes) so far. Each turn's time is increased by its share of the remaining background work, as if
    /// that work had run on all processors.
    /// </summary>
    public Task EndTurnsAsync(NodeFigure rate, NodeFigure? processor, CancellationToken cancellationToken) => StepAsync(
        async () =>
        {
            TimeSpan left = await _group.SettleAsync(cancellationToken) / _turns.Count;
            foreach ((int puts, TimeSpan took, TimeSpan used) in _turns)
            {
                _figures.Add(rate, puts / (took + (left / Linux.Processors)).TotalSeconds);
                if (processor is { } figure) _figures.Add(figure, (used + left).TotalMicroseconds / puts);
            }

            _turns.Clear();
        },
        cancellationToken);

    /// <summary>Records the resource usage of the node's first process.</summary>
    public void EndWriting()
    {
        if (_group.Nodes is not [{ } node]) return;
        double? bytesPut = _ledger.Puts > 0 ? _ledger.Puts * _ledger.RecordBytes : null;
        _figures.Add(NodeFigure.WrittenPerBytePut, Linux.ProcessFigure(node.Id, "io", "write_bytes:") / bytesPut);
        _figures.Add(NodeFigure.PassedPerBytePut, Linux.ProcessFigure(node.Id, "io", "wchar:") / bytesPut);
        _figures.Add(NodeFigure.WritingMemoryMb, _memory?.Take() / 1e6);
        _figures.Add(NodeFigure.Retries, _client.Retries);
    }

    /// <summary>Kills the node right after some writes, and times its restart.</summary>
    public Task RestartAsync(int puts, CancellationToken cancellationToken) => StepAsync(
        async () =>
        {
            await _load.OverwriteAsync(puts, cancellationToken);
            _figures.Add(NodeFigure.StartMs, (await LaunchAsync(cancellationToken)).TotalMilliseconds);
        },
        cancellationToken);

    /// <summary>Reads every key, and kills the node.</summary>
    public async Task VerifyAsync(CancellationToken cancellationToken)
    {
        if (await Failures.OfAsync(_group, ReadAllAsync, cancellationToken) is { } failure) _figures.Failures.Add(failure);
        _group.Kill(0);

        async Task ReadAllAsync()
        {
            if (_figures.Failures.Count > 0) await LaunchAsync(cancellationToken);
            _group.Nodes[0].Continue();
            await _load.VerifyAsync(cancellationToken);
            double liveBytes = (double)_ledger.StoredKeys * _ledger.RecordBytes;
            _figures.Add(NodeFigure.RestartedMemoryMb, _memory!.Take() / 1e6);
            _figures.Add(NodeFigure.ServedMb, liveBytes / 1e6);
            if (liveBytes > 0) _figures.Add(NodeFigure.DiskOverLiveData, _disk.Take() / liveBytes);
        }
    }

    public void Dispose()
    {
        _disk.Dispose();
        _memory?.Dispose();
        _client.Dispose();
        _group.Dispose();
    }

    /// <summary>Kills the node if it is running, and starts it. Returns the time from the start to the first successful read.</summary>
    private async Task<TimeSpan> LaunchAsync(CancellationToken cancellationToken)
    {
        _group.Kill(0);
        _memory?.Dispose();
        _client.Dispose();
        _client = new LargeStoreClient(_group.Endpoints[0]);
        _load = _load.On(_client);
        long begun = Stopwatch.GetTimestamp();
        _group.Launch();
        _memory = PeakMeter.OfMemory(_group.Nodes[0].Id);
        await LargeStoreClient.StartAndReadAsync(_group, cancellationToken);
        return Stopwatch.GetElapsedTime(begun);
    }

    private Task TakeTurnAsync(int puts, Func<Task> write, CancellationToken cancellationToken) => StepAsync(
        async () =>
        {
            (TimeSpan before, long begun) = (_group.ProcessorTime, Stopwatch.GetTimestamp());
            await write();
            _turns.Add((puts, Stopwatch.GetElapsedTime(begun), _group.ProcessorTime - before));
        },
        cancellationToken);

    private async Task StepAsync(Func<Task> step, CancellationToken cancellationToken)
    {
        if (_figures.Failures.Count > 0) return;
        if (await Failures.OfAsync(_group, () => _group.AwakeAsync(DoAsync), cancellationToken) is { } failure)
            _figures.Failures.Add(
                $"writes ended with {(double)_ledger.StoredKeys * _ledger.RecordBytes / 1e6:N0} MB stored, after {_ledger.Puts:N0} puts. {failure}");

        async Task<bool> DoAsync()
        {
            await step();
            return true;
        }
    }
}

using System.Buffers.Binary;
using System.Diagnostics;
using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd.Measuring;
using DEngine.Bench.Etcd.Rpc;
using DEngine.Bench.Statistics;
using Google.Protobuf;
using Grpc.Core;

namespace DEngine.Bench.Etcd.Workloads;

/// <summary>Writes that every watch gets. A request is one write, and a turn ends when the last event has arrived.</summary>
internal abstract class WatchedWrites(LoadRequest loadRequest, int streams, int watchesEach, bool withPrevious) : EtcdWorkload(loadRequest)
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);

    private readonly List<Task> _readers = [];
    private TaskCompletionSource _arrived = new();
    private long _awaited;

    public override async Task<LoadOutcome> RunAsync(LoadRequest request)
    {
        long begun = Stopwatch.GetTimestamp();
        Expect((long)request.Requests * streams * watchesEach);
        LoadOutcome outcome = await base.RunAsync(request);
        if (outcome.Failed == 0) await ArrivalAsync();
        return outcome with { Seconds = Stopwatch.GetElapsedTime(begun).TotalSeconds };
    }

    protected override async Task PrepareAsync()
    {
        Expect(streams * watchesEach);
        for (int stream = 0; stream < streams; stream++)
        {
            AsyncDuplexStreamingCall<WatchRequest, WatchResponse> call = new Watch.WatchClient(ChannelOf(stream)).Watch();
            _readers.Add(ReadAsync(call.ResponseStream));
            WatchRequest request = new() { Create = new() { Key = Prefix, RangeEnd = PrefixEnd, WithPrevious = withPrevious } };
            for (int watch = 0; watch < watchesEach; watch++) await call.RequestStream.WriteAsync(request);
        }

        await ArrivalAsync();
    }

    protected abstract void OnEvent(Event change, long arrivedAt);

    private void Expect(long arrivals) => (_arrived, _awaited) = (new(TaskCreationOptions.RunContinuationsAsynchronously), arrivals);

    private async Task ArrivalAsync() => await await Task.WhenAny([_arrived.Task, .. _readers]).WaitAsync(WaitTimeout);

    private async Task ReadAsync(IAsyncStreamReader<WatchResponse> responses)
    {
        while (await responses.MoveNext())
        {
            (WatchResponse response, long now) = (responses.Current, Stopwatch.GetTimestamp());
            Check(!response.Canceled, "a watch was cancelled");
            foreach (Event change in response.Events) OnEvent(change, now);
            int arrivals = response.Created ? 1 : response.Events.Count;
            long left = Interlocked.Add(ref _awaited, -arrivals);
            Check(left >= 0, "an event arrived twice");
            if (arrivals > 0 && left == 0) _arrived.SetResult();
        }

        throw new InvalidDataException("A watch stream ended unexpectedly.");
    }
}

/// <summary>
/// Simulates service discovery with 1,000 watches of one prefix on ten streams. Each value begins with the time of its put, so the measured latencies are those
/// of the events.
/// </summary>
internal sealed class FanOut(LoadRequest loadRequest) : WatchedWrites(loadRequest, streams: 10, watchesEach: 100, withPrevious: false)
{
    private readonly LatencyCounts _delays = new();

    public override async Task<LoadOutcome> RunAsync(LoadRequest request) => await base.RunAsync(request) with { Latencies = _delays.Take() };

    protected override Request RequestOf(int caller) => key =>
    {
        byte[] value = Value.ToByteArray();
        BinaryPrimitives.WriteInt64LittleEndian(value, Stopwatch.GetTimestamp());
        return StoreOf(caller).PutAsync(new PutRequest { Key = KeyOf(key), Value = UnsafeByteOperations.UnsafeWrap(value) }).ResponseAsync;
    };

    protected override void OnEvent(Event change, long arrivedAt) => _delays.Add(BinaryPrimitives.ReadInt64LittleEndian(change.Record.Value.Span), arrivedAt);
}

/// <summary>
/// Simulates Kubernetes' update: a put if the key's revision is the known one, and otherwise a get and a retry. One watch receives each change with the
/// previous value.
/// </summary>
internal sealed class UpdateWorkload(LoadRequest loadRequest) : WatchedWrites(loadRequest, streams: 1, watchesEach: 1, withPrevious: true)
{
    private long[] _revisions = [];

    protected override async Task PrepareAsync()
    {
        RangeResponse all = await StoreOf(0).RangeAsync(new RangeRequest { Key = Prefix, RangeEnd = PrefixEnd, KeysOnly = true });
        _revisions = [.. all.Records.Select(record => record.Revision)];
        await base.PrepareAsync();
    }

    protected override Request RequestOf(int caller) => async number =>
    {
        ByteString key = KeyOf(number);
        for (bool isDone = false; !isDone;)
        {
            Rpc.TxnResponse response = await StoreOf(caller).TxnAsync(new TxnRequest
            {
                Compares = { new Compare { Key = key, Target = Compare.Types.Target.Revision, Revision = _revisions[number] } },
                Success = { new Step { Put = new() { Key = key, Value = Value } } },
                Failure = { new Step { Range = new() { Key = key } } },
            });
            isDone = response.Succeeded;
            _revisions[number] = isDone ? response.Header.Revision : response.Responses[0].Range.Records[0].Revision;
        }
    };

    protected override void OnEvent(Event change, long arrivedAt) =>
        Check(change.Record.Value.Length == Value.Length && change.Previous?.Value.Length == Value.Length, "an event lacks a value");
}

using System.Text.Json.Nodes;
using DEngine.Server.Tests.Etcd.Support;
using DEngine.Server.Tests.Processes;
using Etcdserverpb;
using Google.Protobuf;

namespace DEngine.Server.Tests.Etcd.Differential;

/// <summary>One watch response, without the revisions in which etcd and DEngine differ.</summary>
/// <param name="Count">The number of events.</param>
/// <param name="Events">The events, without their values and revisions.</param>
/// <param name="IsFragment">Whether the next response continues this one.</param>
internal sealed record EventGroup(int Count, string Events, bool IsFragment);

/// <summary>Writes to one store, watches the prefix "w/", and records how the events are grouped into responses.</summary>
internal sealed class GroupingScenario(Connection connection) : IDisposable
{
    private readonly CancellationTokenSource _end = new(2 * RealCluster.WaitLimit);
    private IAsyncEnumerator<JsonObject>? _responses;

    public List<EventGroup> Groups { get; } = [];

    /// <summary>The header revision of the last response.</summary>
    public long HeaderRevision => RevisionOf(_responses!.Current);

    public static RequestOp Put(string key, int valueBytes = 1) =>
        new() { RequestPut = new() { Key = Bytes.Of(key), Value = ByteString.CopyFrom(new byte[valueBytes]) } };

    public static RequestOp DeleteAll() => new() { RequestDeleteRange = new() { Key = Bytes.Of("w/"), RangeEnd = Bytes.Of("w0") } };

    /// <returns>The revision of the transaction.</returns>
    public async Task<long> WriteAsync(params IEnumerable<RequestOp> operations) =>
        RevisionOf(await connection.CallAsync(new TxnRequest { Success = { operations } }));

    /// <summary>Puts one key the given number of times. The puts are sent concurrently, so that they share commits.</summary>
    public async Task PutRepeatedlyAsync(string key, int times, int valueBytes = 1)
    {
        foreach (int[] together in Enumerable.Range(0, times).Chunk(50)) await Task.WhenAll(together.Select(_ => WriteAsync(Put(key, valueBytes))));
    }

    /// <summary>Opens a watch on a new stream. The later calls to <see cref="ReadAsync"/> read from it.</summary>
    public async Task WatchAsync(WatchCreateRequest watch)
    {
        (watch.Key, watch.RangeEnd) = (Bytes.Of("w/"), Bytes.Of("w0"));
        _responses = connection.WatchAsync(new[] { new WatchRequest { CreateRequest = watch } }.ToAsyncEnumerable(), _end.Token).GetAsyncEnumerator();
        Assert.True(await _responses.MoveNextAsync() && _responses.Current["created"] is not null, "the watch was not created");
    }

    /// <summary>Records responses until they have delivered the given number of events.</summary>
    public async Task ReadAsync(int events)
    {
        while (events > 0)
        {
            Assert.True(await _responses!.MoveNextAsync(), "the watch has ended");
            JsonArray batch = _responses.Current["events"]?.AsArray() ?? [];
            IEnumerable<string> texts = batch.Select(change =>
                $"{change!["type"]} {change["kv"]!["key"]} {change["kv"]!["version"]} {change["prev_kv"]?["version"]}");
            Groups.Add(new EventGroup(batch.Count, string.Join(", ", texts), _responses.Current["fragment"] is not null));
            events -= batch.Count;
        }
    }

    public void Dispose()
    {
        _end.Cancel();
        _end.Dispose();
    }

    private static long RevisionOf(JsonObject response) =>
        WatchStream.Number((response["header"] ?? throw new InvalidDataException($"the request has failed: {response}"))["revision"]);
}

using System.Diagnostics;
using System.Text;
using DEngine.Bench.Etcd.Rpc;
using DEngine.Bench.Etcd.Systems;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace DEngine.Bench.Large;

/// <summary>
/// One connection to one node through etcd's API, which both systems serve. It retries requests that are rejected as overloaded, and no others.
/// </summary>
internal sealed class LargeStoreClient : IDisposable
{
    private static readonly TimeSpan RetryTimeout = TimeSpan.FromMinutes(2), RetryPause = TimeSpan.FromMilliseconds(20);

    private readonly GrpcChannel _channel;
    private readonly KV.KVClient _store;
    private long _retries;

    public LargeStoreClient(string endpoint)
    {
        _channel = LoadCallers.OpenChannel(endpoint);
        _store = new KV.KVClient(_channel);
    }

    /// <summary>The number of "overloaded" responses so far.</summary>
    public long Retries => Interlocked.Read(ref _retries);

    /// <summary>Describes an error. DEngine returns etcd's text as the status, and its own reason in a trailer.</summary>
    public static string Describe(RpcException error) => $"{error.StatusCode}: {error.Status.Detail}"
        + string.Concat(error.Trailers.Where(entry => entry.IsBinary).Select(entry => $" ({Encoding.UTF8.GetString(entry.ValueBytes)})"));

    /// <summary>Starts the nodes that are not running, and waits until the first one serves a linearizable read.</summary>
    public static async Task StartAndReadAsync(NodeGroup group, CancellationToken cancellationToken)
    {
        await group.StartAsync(cancellationToken);
        await group.UntilAsync("respond to a read", ReadsAsync, TimeSpan.FromMilliseconds(5), cancellationToken);

        async Task<bool> ReadsAsync()
        {
            // Use a new connection for each attempt, so that the measured time includes no channel backoff.
            using var client = new LargeStoreClient(group.Endpoints[0]);
            try
            {
                await client.GetAsync(0, isLocal: false, cancellationToken);
                return true;
            }
            catch (RpcException error) when (error.StatusCode is StatusCode.Unavailable or StatusCode.DeadlineExceeded)
            {
                return false;
            }
        }
    }

    /// <summary>Puts the next version of each key in one transaction. The keys must be distinct.</summary>
    public async Task PutAsync(WrittenKeys ledger, IReadOnlyCollection<int> keys, CancellationToken cancellationToken)
    {
        var request = new TxnRequest();
        foreach (int key in keys)
        {
            ByteString value = Records.Value(key, ++ledger.Sent[key], ledger.ValueBytes);
            request.Success.Add(new Step { Put = new PutRequest { Key = Records.Key(key), Value = value } });
        }

        await CallAsync(options => _store.TxnAsync(request, options), cancellationToken);
        foreach (int key in keys) ledger.Acknowledged[key] = ledger.Sent[key];
    }

    /// <summary>Returns a key's value, or null if it has none. If <paramref name="isLocal"/> is true, the read returns this node's own state.</summary>
    public async Task<ByteString?> GetAsync(int key, bool isLocal, CancellationToken cancellationToken)
    {
        var request = new RangeRequest { Key = Records.Key(key), Serializable = isLocal };
        return (await CallAsync(options => _store.RangeAsync(request, options), cancellationToken)).Records.FirstOrDefault()?.Value;
    }

    /// <summary>Drops all history.</summary>
    public async Task CompactAsync(CancellationToken cancellationToken)
    {
        StatusResponse status = await CallAsync(options => new Maintenance.MaintenanceClient(_channel).StatusAsync(new Ignored(), options), cancellationToken);
        try
        {
            await CallAsync(options => _store.CompactAsync(new CompactionRequest { Revision = status.Header.Revision }, options), cancellationToken);
        }
        catch (RpcException error) when (error.Status.Detail.EndsWith("has been compacted", StringComparison.Ordinal))
        {
            // DEngine also compacts by itself.
        }
    }

    public void Dispose() => _channel.Dispose();

    private async Task<T> CallAsync<T>(Func<CallOptions, AsyncUnaryCall<T>> call, CancellationToken cancellationToken)
    {
        long begun = Stopwatch.GetTimestamp();
        while (true)
        {
            try
            {
                return await call(new CallOptions(deadline: DateTime.UtcNow + RetryTimeout, cancellationToken: cancellationToken));
            }
            catch (RpcException error) when (error.Status.Detail == "etcdserver: too many requests" && Stopwatch.GetElapsedTime(begun) < RetryTimeout)
            {
                // The error is recognized by its text, because a full store has the same status code.
                Interlocked.Increment(ref _retries);
                await Task.Delay(RetryPause, cancellationToken);
            }
            catch (RpcException) when (cancellationToken.IsCancellationRequested)
            {
                throw new OperationCanceledException(cancellationToken);
            }
        }
    }
}

using System.Diagnostics;
using System.Threading.Channels;
using DEngine.Bench.Etcd.Rpc;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace DEngine.Bench.Etcd.Systems;

/// <summary>A set of watches on one node, which start at the current revision and use their own connections. It records when their events arrive.</summary>
internal sealed class Watches : IAsyncDisposable
{
    private const int WatchesPerConnection = 1000;

    /// <summary>The number of watches that are requested on one connection before their confirmations are awaited.</summary>
    private const int OpeningMax = 50;

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);

    private readonly Channel<long> _arrivals = System.Threading.Channels.Channel.CreateUnbounded<long>();
    private readonly CancellationTokenSource _closing = new();
    private readonly TaskCompletionSource _failure = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<Task> _readers = [];
    private readonly List<IDisposable> _connections = [];

    private Watches()
    {
    }

    /// <summary>Completes when the node has confirmed every watch.</summary>
    public static async Task<Watches> OpenAsync(Api api, string endpoint, IEnumerable<KeyRange> ranges)
    {
        var watches = new Watches();
        try
        {
            foreach (KeyRange[] some in ranges.Chunk(WatchesPerConnection))
            {
                using var confirmed = new SemaphoreSlim(0);
                Func<KeyRange, Task> open = api == Api.Etcd ? watches.ConnectEtcd(endpoint, confirmed) : watches.ConnectNative(endpoint, confirmed);
                foreach (KeyRange[] opening in some.Chunk(OpeningMax))
                {
                    foreach (KeyRange range in opening) await open(range);
                    foreach (KeyRange _ in opening) await watches.UnlessFailedAsync(confirmed.WaitAsync());
                }
            }

            return watches;
        }
        catch
        {
            await watches.DisposeAsync();
            throw;
        }
    }

    /// <summary>Waits for the next event, and returns the <see cref="Stopwatch"/> timestamp at which it arrived.</summary>
    public async Task<long> NextArrivalAsync()
    {
        Task<long> next = _arrivals.Reader.ReadAsync().AsTask();
        await UnlessFailedAsync(next);
        return await next;
    }

    /// <summary>Throws an exception if a watch has ended, or has received an event that was not consumed.</summary>
    public async Task CheckIdleAsync()
    {
        if (_failure.Task.IsCompleted) await _failure.Task;
        if (_arrivals.Reader.TryPeek(out _)) throw new InvalidDataException("A watch received an event that matches no put.");
    }

    public async ValueTask DisposeAsync()
    {
        await _closing.CancelAsync();
        await Task.WhenAll(_readers);
        foreach (IDisposable connection in _connections) connection.Dispose();
        _closing.Dispose();
    }

    private async Task UnlessFailedAsync(Task task)
    {
        if (!task.IsCompleted) await await Task.WhenAny(task, _failure.Task).WaitAsync(WaitTimeout);
    }

    private Func<KeyRange, Task> ConnectNative(string endpoint, SemaphoreSlim confirmed)
    {
        DEngineClient client = LoadCallers.OpenClient(endpoint);
        _connections.Add(client);
        var options = new KeyWatchOptions { WithProgress = true };
        return range =>
        {
            bool hasBegun = false;
            _readers.Add(ReadAsync(client.WatchAsync(range, options, _closing.Token), batch =>
            {
                if (!hasBegun) confirmed.Release();
                hasBegun = true;
                return batch.Events.Count;
            }));
            return Task.CompletedTask;
        };
    }

    private Func<KeyRange, Task> ConnectEtcd(string endpoint, SemaphoreSlim confirmed)
    {
        GrpcChannel channel = LoadCallers.OpenChannel(endpoint);
        AsyncDuplexStreamingCall<WatchRequest, WatchResponse> call = new Watch.WatchClient(channel).Watch(cancellationToken: _closing.Token);
        _connections.AddRange([call, channel]);
        _readers.Add(ReadAsync(call.ResponseStream.ReadAllAsync(), response =>
        {
            if (response.Canceled) throw new InvalidDataException($"etcd has cancelled a watch: {response.CancelReason}");
            if (response.Created) confirmed.Release();
            return response.Events.Count;
        }));
        return range => call.RequestStream.WriteAsync(
            new WatchRequest { Create = new WatchCreation { Key = ByteString.CopyFrom(range.Start.Span), RangeEnd = ByteString.CopyFrom(range.End.Span) } });
    }

    private async Task ReadAsync<T>(IAsyncEnumerable<T> messages, Func<T, int> eventsOf)
    {
        try
        {
            await foreach (T message in messages)
            {
                for (int events = eventsOf(message); events > 0; events--) _arrivals.Writer.TryWrite(Stopwatch.GetTimestamp());
            }

            throw new InvalidDataException("A watch ended without a reason.");
        }
        catch (Exception error)
        {
            if (!_closing.IsCancellationRequested) _failure.TrySetException(error);
        }
    }
}

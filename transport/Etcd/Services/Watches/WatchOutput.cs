using DEngine.Etcd.Rpc;
using DEngine.Etcd.Serving;
using Grpc.Core;

namespace DEngine.Etcd.Services.Watches;

/// <summary>The answers of one stream, which its watches send in turn. A client that stalls holds the room of one answer, and stops only its own watches.</summary>
internal sealed class WatchOutput(EtcdNode node, IServerStreamWriter<WatchResponse> responses, HttpContext context, CancellationToken ending) : IDisposable
{
    private readonly SemaphoreSlim _turn = new(1);
    private readonly MemoryShare _memory = new(node.Limits.WatchMemory, context);

    public async Task SendAsync(WatchResponse response)
    {
        await TakeTurnAsync().ConfigureAwait(false);
        try
        {
            await WriteAsync(response).ConfigureAwait(false);
        }
        finally
        {
            EndTurn();
        }
    }

    /// <summary>Nothing else is sent until <see cref="EndTurn"/>: etcd's clients join only fragments that are neighbours.</summary>
    public Task TakeTurnAsync() => _turn.WaitAsync(ending);

    /// <summary>Takes the first room of a turn.</summary>
    public ValueTask HoldAsync(long bytes) => _memory.HoldAsync(bytes, ending);

    /// <summary>Raises the room of a turn. It does not wait: two streams that hold a part would wait for each other.</summary>
    /// <exception cref="OverloadedException">There is no room.</exception>
    public void GrowTo(long bytes)
    {
        if (!_memory.TryHold(bytes)) throw new OverloadedException("This node has no room for the events of a large revision at the moment. Resume the watch.");
    }

    /// <summary>Only during a turn.</summary>
    public Task WriteAsync(WatchResponse response)
    {
        ending.ThrowIfCancellationRequested();
        return responses.WriteAsync(response);
    }

    public void EndTurn()
    {
        _memory.TryHold(0);
        _turn.Release();
    }

    public void Dispose()
    {
        _turn.Dispose();
        _memory.Dispose();
    }
}

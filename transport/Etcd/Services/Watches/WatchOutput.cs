using DEngine.Etcd.Rpc;
using DEngine.Etcd.Serving;
using Grpc.Core;

namespace DEngine.Etcd.Services.Watches;

/// <summary>The answers of one stream, which its watches send in turn. A client that stalls holds the room of one answer, and stops only its own watches.</summary>
internal sealed class WatchOutput(EtcdNode node, IServerStreamWriter<WatchResponse> responses, HttpContext context, CancellationToken ending) : IDisposable
{
    private readonly SemaphoreSlim _turn = new(1);
    private readonly MemoryShare _memory = new(node.Limits.WatchMemory, context);

    public Task SendAsync(WatchResponse response) => SendAsync([response], bytes: 0);

    /// <summary>Sends fragments with nothing between them: etcd's clients join only neighbours.</summary>
    public async Task SendAsync(IReadOnlyList<WatchResponse> fragments, long bytes)
    {
        await _turn.WaitAsync(ending).ConfigureAwait(false);
        try
        {
            ending.ThrowIfCancellationRequested();
            await _memory.HoldAsync(bytes, ending).ConfigureAwait(false);
            foreach (WatchResponse fragment in fragments) await responses.WriteAsync(fragment).ConfigureAwait(false);
        }
        finally
        {
            _memory.TryHold(0);
            _turn.Release();
        }
    }

    public void Dispose()
    {
        _turn.Dispose();
        _memory.Dispose();
    }
}

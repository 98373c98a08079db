using DEngine.Etcd.Rpc;
using DEngine.Etcd.Serving;
using Grpc.Core;

namespace DEngine.Etcd.Services.Watches;

/// <summary>The answers of one stream, which its watches send in turn. A client that stalls stops only its own watches.</summary>
internal sealed class WatchOutput(IServerStreamWriter<WatchResponse> responses, HttpContext context, CancellationToken ending) : IDisposable
{
    private readonly SemaphoreSlim _turn = new(1);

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

    /// <summary>Only during a turn.</summary>
    public Task WriteAsync(WatchResponse response)
    {
        ending.ThrowIfCancellationRequested();
        return responses.WriteAsync(response);
    }

    /// <summary>Only during a turn.</summary>
    public Task WriteAsync(WatchResponse response, LongAnswer lists) => lists.WriteAsync(responses, response, context, ending);

    public void EndTurn() => _turn.Release();

    public void Dispose() => _turn.Dispose();
}

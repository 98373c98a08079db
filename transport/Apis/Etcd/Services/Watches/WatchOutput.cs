using DEngine.Etcd.Gateway;
using DEngine.Etcd.Rpc;
using DEngine.Etcd.Serving;
using DEngine.Network.Limits;
using Grpc.Core;

namespace DEngine.Etcd.Services.Watches;

/// <summary>
/// Writes the responses of one stream, whose watches take turns. A change wakes many watches at the same time, so the flush is queued on the thread pool after
/// those that have yet to write. A client that stalls blocks only its own watches.
/// </summary>
internal sealed class WatchOutput : IAsyncDisposable
{
    /// <summary>A watch that finds this many unflushed bytes flushes them itself, and so keeps its memory reservation while it waits for the client.</summary>
    private const int UnflushedBytesMax = ByteBudget.FreeBytes;

    private readonly IServerStreamWriter<WatchResponse> _responses;
    private readonly HttpContext _context;
    private readonly CancellationToken _ending;
    private readonly SemaphoreSlim _turn = new(1);

    // Only the holder of the turn may access these fields.
    private Task _flushing = Task.CompletedTask;
    private bool _isFlushQueued;
    private int _unflushedBytes;

    public WatchOutput(IServerStreamWriter<WatchResponse> responses, HttpContext context, CancellationToken ending)
    {
        (_responses, _context, _ending) = (responses, context, ending);
        responses.WriteOptions = new WriteOptions(WriteFlags.BufferHint);
    }

    public async Task SendAsync(WatchResponse response)
    {
        await TakeTurnAsync().ConfigureAwait(false);
        try
        {
            await WriteAsync(response).ConfigureAwait(false);
            await FlushSoonAsync().ConfigureAwait(false);
        }
        finally
        {
            EndTurn();
        }
    }

    /// <summary>Takes the turn to write. Nothing else is sent until <see cref="EndTurn"/>, because etcd clients join only adjacent fragments.</summary>
    public Task TakeTurnAsync() => _turn.WaitAsync(_ending);

    /// <summary>Writes a response without flushing it. Call it only during a turn, which must end with <see cref="FlushSoonAsync"/>.</summary>
    public Task WriteAsync(WatchResponse response)
    {
        _ending.ThrowIfCancellationRequested();
        _unflushedBytes += response.CalculateSize();
        return _responses.WriteAsync(response);
    }

    /// <summary>A cheaper <see cref="WriteAsync(WatchResponse)"/> for the most frequent response: one short event over gRPC.</summary>
    /// <returns>False if the response is of another kind, in which case nothing was written.</returns>
    public bool TryWriteShort(ResponseHeader header, long watchId, in KeyEvent change)
    {
        if (_responses is ResponseLines<WatchResponse>) return false;
        _ending.ThrowIfCancellationRequested();
        int bytes = ShortResponse.TryWrite(_context.Response.BodyWriter, header, watchId, change);
        _unflushedBytes += bytes;
        return bytes > 0;
    }

    /// <summary>Schedules a flush, or flushes immediately if enough bytes are pending. Call it only during a turn.</summary>
    public Task FlushSoonAsync()
    {
        if (_unflushedBytes >= UnflushedBytesMax) return FlushAsync();
        if (!_isFlushQueued) (_isFlushQueued, _flushing) = (true, FlushLaterAsync());
        return Task.CompletedTask;
    }

    /// <summary>Writes a response whose lists are streamed from the store. Call it only during a turn.</summary>
    public Task WriteAsync(WatchResponse response, StreamedResponse lists) => lists.WriteAsync(_responses, response, _context, _ending);

    public void EndTurn() => _turn.Release();

    /// <summary>
    /// Waits for a scheduled flush. Call it after the stream and its last watch have ended. Unflushed bytes are sent when the HTTP response ends.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        await _flushing.ConfigureAwait(false);
        _turn.Dispose();
    }

    private async Task FlushLaterAsync()
    {
        await Task.Yield();
        try
        {
            await TakeTurnAsync().ConfigureAwait(false);
            try
            {
                if (_unflushedBytes > 0) await FlushAsync().ConfigureAwait(false);
            }
            finally
            {
                _isFlushQueued = false;
                EndTurn();
            }
        }
        catch (Exception error) when (error is OperationCanceledException or InvalidOperationException or IOException)
        {
            // The stream has ended, which its session also detects.
        }
    }

    private async Task FlushAsync()
    {
        _unflushedBytes = 0;
        _ = await _context.Response.BodyWriter.FlushAsync(_context.RequestAborted).ConfigureAwait(false);
    }
}

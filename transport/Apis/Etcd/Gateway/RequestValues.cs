using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.IO.Pipelines;
using DEngine.Network.Limits;
using DEngine.Server.Http;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace DEngine.Etcd.Gateway;

/// <summary>
/// Reads the requests of a stream, which are consecutive JSON values in a body that may stay open for hours. The end of the body is the client's half-close.
/// </summary>
internal sealed class RequestValues<T> : IAsyncStreamReader<T>, IAsyncDisposable
    where T : class
{
    private readonly PipeReader _body;
    private readonly HttpRequestLimits _limits;
    private readonly ByteBudget _memory;
    private readonly CancellationTokenSource _ending;
    private readonly Lock _gate = new();
    private Task _reading = Task.CompletedTask;
    private bool _isDisposed;

    public RequestValues(HttpContext context, HttpRequestLimits limits, CancellationToken ending)
    {
        context.Features.Get<IHttpMinRequestBodyDataRateFeature>()?.MinDataRate = null;
        context.Features.Get<IHttpMaxRequestBodySizeFeature>()?.MaxRequestBodySize = null;
        (_body, _limits, _ending) = (context.Request.BodyReader, limits, CancellationTokenSource.CreateLinkedTokenSource(ending));
        _memory = limits.MemoryFor(context);
    }

    public T Current { get; private set; } = null!;

    /// <summary>The size limit of one request. The longest request of a stream names two keys.</summary>
    private long ValueBytesMax => (4L * _limits.KeyBytesMax) + (4 << 10);

    public Task<bool> MoveNext(CancellationToken cancellationToken)
    {
        lock (_gate)
        {
            Task<bool> reading = _isDisposed ? Task.FromResult(false) : ReadAsync(cancellationToken);
            _reading = reading;
            return reading;
        }
    }

    /// <summary>
    /// Cancels any pending read, and waits for it. A service may return while its read is pending, and that read must end before the body is used again.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        lock (_gate) _isDisposed = true;
        await _ending.CancelAsync().ConfigureAwait(false);
        await _reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _ending.Dispose();
    }

    [UnconditionalSuppressMessage("Trimming", "IL2091", Justification = "A message's parser keeps its constructor.")]
    private async Task<bool> ReadAsync(CancellationToken cancellationToken)
    {
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(_ending.Token, cancellationToken);
        T request = Activator.CreateInstance<T>();
        long held = 0;
        try
        {
            while (true)
            {
                ReadResult read = await ReadBytesAsync(either.Token).ConfigureAwait(false);
                ReadOnlySequence<byte> rest = read.Buffer;
                bool isWhole = false;
                try
                {
                    isWhole = ProtoJsonReader.TryRead(ref rest, read.IsCompleted, (IMessage)request);
                    if (isWhole) Current = request;
                    if (isWhole || read.IsCompleted) return isWhole;
                    if (rest.Length > ValueBytesMax) throw EtcdErrors.TooLarge();
                    if (!_memory.TryHold(ref held, rest.Length)) throw EtcdErrors.TooManyRequests();
                }
                finally
                {
                    _body.AdvanceTo(rest.Start, isWhole ? rest.Start : rest.End);
                }
            }
        }
        finally
        {
            _memory.Release(ref held);
        }
    }

    /// <summary>
    /// Reads from the body. Cancellation uses CancelPendingRead, because Kestrel's body cannot be read again after a token has canceled a read.
    /// </summary>
    private async ValueTask<ReadResult> ReadBytesAsync(CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        await using (cancellationToken.Register(_body.CancelPendingRead).ConfigureAwait(false))
            return await _body.ReadAsync(CancellationToken.None).ConfigureAwait(false);
    }
}

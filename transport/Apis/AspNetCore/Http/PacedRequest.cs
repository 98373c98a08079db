using System.Buffers;
using System.Diagnostics;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace DEngine.Server.Http;

/// <summary>
/// The body of an HTTP/2 request, with a minimum data rate enforced by <see cref="ClientPace"/>. Only the time that a handler spends waiting for the body
/// counts.
/// </summary>
internal sealed class PacedRequest(HttpContext context) : PipeReader, IRequestBodyPipeFeature, IHttpMinRequestBodyDataRateFeature
{
    private readonly PipeReader _body = context.Request.BodyReader;
    private ReadOnlySequence<byte> _buffer;
    private long _consumedBytes;
    private long _receivedBytes;
    private TimeSpan _waited;

    public PipeReader Reader => this;

    public MinDataRate? MinDataRate { get; set; }

    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        long start = Stopwatch.GetTimestamp();
        try
        {
            return Count(MinDataRate is { } rate
                ? await ClientPace.WaitAsync(_body.ReadAsync(cancellationToken), ClientPace.TimeFor(_receivedBytes, rate) - _waited, context)
                    .ConfigureAwait(false)
                : await _body.ReadAsync(cancellationToken).ConfigureAwait(false));
        }
        catch (Exception reset) when (reset is ConnectionAbortedException or IOException and not Microsoft.AspNetCore.Http.BadHttpRequestException)
        {
            // Handlers recognize a disconnected client by this exception type. The request's token is canceled only a moment later.
            throw new ConnectionResetException(reset.Message, reset);
        }
        finally
        {
            _waited += Stopwatch.GetElapsedTime(start);
        }
    }

    public override bool TryRead(out ReadResult result)
    {
        if (!_body.TryRead(out result)) return false;
        _ = Count(result);
        return true;
    }

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        _consumedBytes += _buffer.Slice(_buffer.Start, consumed).Length;
        _body.AdvanceTo(consumed, examined);
    }

    public override void CancelPendingRead() => _body.CancelPendingRead();

    public override void Complete(Exception? exception = null) => _body.Complete(exception);

    private ReadResult Count(ReadResult read)
    {
        (_buffer, _receivedBytes) = (read.Buffer, _consumedBytes + read.Buffer.Length);
        return read;
    }
}

using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using DEngine.Server.Http;
using Microsoft.AspNetCore.Http.Features;

namespace DEngine.Etcd.Serving;

/// <summary>The body of a gRPC request. A message is buffered whole before it is parsed, so a large one reserves memory as it arrives.</summary>
/// <param name="context">The call.</param>
/// <param name="memory">The call's memory reservation.</param>
/// <param name="notes">The request's data for the metrics, to whose size the bytes that are read are added.</param>
/// <param name="admit">
/// Checks the caller. It runs when the first bytes have arrived, so that a rejection is the response to a request. An exception from it ends the call like one
/// from a handler.
/// </param>
internal sealed class MeteredBody(HttpContext context, MemoryShare memory, RequestNotes notes, Func<HttpContext, Task> admit)
    : PipeReader, IRequestBodyPipeFeature
{
    private readonly PipeReader _body = context.Request.BodyReader;
    private ReadOnlySequence<byte> _buffer;
    private bool _isAdmitted;

    public PipeReader Reader => this;

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        ReadResult read = await _body.ReadAsync(cancellationToken).ConfigureAwait(false);
        if (_isAdmitted) return Meter(read);
        try
        {
            await admit(context).ConfigureAwait(false);
            _isAdmitted = true;
        }
        finally
        {
            if (!_isAdmitted) _body.AdvanceTo(read.Buffer.End);
        }

        return Meter(read);
    }

    public override bool TryRead(out ReadResult result)
    {
        result = default;
        if (!_isAdmitted || !_body.TryRead(out result)) return false;
        Meter(result);
        return true;
    }

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        long left = _buffer.Slice(consumed).Length;
        notes.Bytes += _buffer.Length - left;
        memory.TryHold(left);
        _body.AdvanceTo(consumed, examined);
    }

    public override void CancelPendingRead() => _body.CancelPendingRead();

    public override void Complete(Exception? exception = null) => _body.Complete(exception);

    private ReadResult Meter(ReadResult read)
    {
        _buffer = read.Buffer;
        if (memory.TryHold(read.Buffer.Length)) return read;
        _body.AdvanceTo(read.Buffer.End);
        throw EtcdErrors.TooManyRequests();
    }
}

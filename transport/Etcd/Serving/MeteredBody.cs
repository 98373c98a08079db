using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Http.Features;

namespace DEngine.Etcd.Serving;

/// <summary>The body of a gRPC request. A message is gathered whole before it is parsed, so a long one takes its room as it arrives.</summary>
internal sealed class MeteredBody(PipeReader body, MemoryShare memory) : PipeReader, IRequestBodyPipeFeature
{
    private ReadOnlySequence<byte> _buffer;

    public PipeReader Reader => this;

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) =>
        Meter(await body.ReadAsync(cancellationToken).ConfigureAwait(false));

    public override bool TryRead(out ReadResult result)
    {
        if (!body.TryRead(out result)) return false;
        Meter(result);
        return true;
    }

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        memory.TryHold(_buffer.Slice(consumed).Length);
        body.AdvanceTo(consumed, examined);
    }

    public override void CancelPendingRead() => body.CancelPendingRead();

    public override void Complete(Exception? exception = null) => body.Complete(exception);

    private ReadResult Meter(ReadResult read)
    {
        _buffer = read.Buffer;
        if (memory.TryHold(read.Buffer.Length)) return read;
        body.AdvanceTo(read.Buffer.End);
        throw EtcdErrors.TooManyRequests();
    }
}

using System.IO.Pipelines;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace DEngine.Server.Http;

/// <summary>The body of an HTTP/2 response, with a minimum data rate that <see cref="ClientPace"/> enforces for each flush.</summary>
internal sealed class PacedResponse(HttpContext context) : PipeWriter, IHttpResponseBodyFeature, IHttpMinResponseDataRateFeature
{
    private readonly IHttpResponseBodyFeature _response = context.Features.GetRequiredFeature<IHttpResponseBodyFeature>();
    private readonly RequestNotes _notes = context.Features.GetRequiredFeature<RequestNotes>();
    private long _unsentBytes;

    public MinDataRate? MinDataRate { get; set; }

    public Stream Stream => AsStream(leaveOpen: true);

    public PipeWriter Writer => this;

    public override bool CanGetUnflushedBytes => _response.Writer.CanGetUnflushedBytes;

    public override long UnflushedBytes => _response.Writer.UnflushedBytes;

    public override Memory<byte> GetMemory(int sizeHint = 0) => _response.Writer.GetMemory(sizeHint);

    public override Span<byte> GetSpan(int sizeHint = 0) => _response.Writer.GetSpan(sizeHint);

    public override void Advance(int bytes)
    {
        _unsentBytes += bytes;
        _response.Writer.Advance(bytes);
    }

    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default) =>
        PaceAsync(_response.Writer.FlushAsync(cancellationToken));

    public override ValueTask<FlushResult> WriteAsync(ReadOnlyMemory<byte> source, CancellationToken cancellationToken = default)
    {
        _unsentBytes += source.Length;
        return PaceAsync(_response.Writer.WriteAsync(source, cancellationToken));
    }

    public override void CancelPendingFlush() => _response.Writer.CancelPendingFlush();

    public override void Complete(Exception? exception = null) => _response.Writer.Complete(exception);

    void IHttpResponseBodyFeature.DisableBuffering() => _response.DisableBuffering();

    Task IHttpResponseBodyFeature.StartAsync(CancellationToken cancellationToken) => _response.StartAsync(cancellationToken);

    Task IHttpResponseBodyFeature.CompleteAsync() => _response.CompleteAsync();

    Task IHttpResponseBodyFeature.SendFileAsync(string path, long offset, long? count, CancellationToken cancellationToken) =>
        SendFileFallback.SendFileAsync(Stream, path, offset, count, cancellationToken);

    private ValueTask<FlushResult> PaceAsync(ValueTask<FlushResult> flush)
    {
        (long bytes, _unsentBytes) = (_unsentBytes, 0);
        _notes.Bytes += bytes;
        return MinDataRate is { } rate ? ClientPace.WaitAsync(flush, ClientPace.TimeFor(bytes, rate), context) : flush;
    }
}

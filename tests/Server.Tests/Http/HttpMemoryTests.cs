using System.IO.Pipelines;
using DEngine.Network.Limits;
using DEngine.Server.Http;
using Microsoft.AspNetCore.Http;

namespace DEngine.Server.Tests.Http;

/// <summary>The memory that slowly arriving request bodies can hold is bounded.</summary>
public sealed class HttpMemoryTests
{
    private readonly ByteBudget _memory = new(100_000);
    private readonly HttpRequestLimits _limits;

    public HttpMemoryTests() => _limits = new HttpRequestLimits(1_000, 60_000, _memory);

    [Fact]
    public async Task A_long_body_is_rejected_before_it_is_read_while_others_fill_the_budget()
    {
        var first = new Pipe();
        await first.Writer.WriteAsync(System.Text.Encoding.UTF8.GetBytes(new string(' ', 59_000)));
        Task<RequestBody> reading = Read(first, 60_000);
        ApiException rejected = await Assert.ThrowsAsync<ApiException>(() => Read(new Pipe(), 60_000));
        Assert.Equal(StatusCodes.Status429TooManyRequests, rejected.Error.Status);
        Assert.True(rejected.Error.IsWorthRetrying);
        await Send(first, """{"key":"a"}""");
        RequestBody read = await reading;
        Assert.Equal("a"u8, read.Key.Span);
        Assert.Equal(0, _memory.Held);
    }

    [Fact]
    public async Task A_short_body_is_always_read_and_a_single_long_one_may_exceed_the_shared_budget()
    {
        var alone = new Pipe(new PipeOptions(pauseWriterThreshold: 0));
        await alone.Writer.WriteAsync(System.Text.Encoding.UTF8.GetBytes(new string(' ', 110_000)));
        Task<RequestBody> reading = Read(alone, 120_000);
        var brief = new Pipe();
        await Send(brief, """{"key":"b"}""");
        RequestBody read = await Read(brief, 11);
        Assert.Equal("b"u8, read.Key.Span);
        await Send(alone, """{"key":"a"}""");
        await reading;
    }

    [Fact]
    public async Task A_body_is_charged_for_the_bytes_received_so_far_and_is_rejected_when_they_exceed_the_budget()
    {
        (Pipe first, Pipe second) = (new Pipe(), new Pipe());
        Task<RequestBody>[] reading = [Read(first, 60_000), Read(second, 60_000)];
        Assert.Equal(0, _memory.Held);
        await first.Writer.WriteAsync(new byte[59_000]);
        await second.Writer.WriteAsync(new byte[59_000]);
        Task rejected = await Task.WhenAny(reading).WaitAsync(TimeSpan.FromSeconds(60));
        Assert.True((await Assert.ThrowsAsync<ApiException>(() => rejected)).Error.IsWorthRetrying);
    }

    private static async Task Send(Pipe body, string text)
    {
        await body.Writer.WriteAsync(System.Text.Encoding.UTF8.GetBytes(text));
        await body.Writer.CompleteAsync();
    }

    private Task<RequestBody> Read(Pipe body, int length)
    {
        var context = new DefaultHttpContext();
        context.Request.ContentLength = length;
        context.Request.Body = body.Reader.AsStream();
        return RequestReader.ReadAsync(context, RequestFields.Key, RequestFields.None, _limits, 200_000).AsTask().WaitAsync(TimeSpan.FromSeconds(20));
    }
}

using System.Net.Sockets;
using DEngine.Connection;
using DEngine.Network.Clients;
using DEngine.Network.Limits;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Runtime.Tests;
using DEngine.Runtime.Tests.EventLoop;
using DEngine.Storage;

namespace DEngine.Network.Tests;

/// <summary>The node memory that a native client holds is counted while the client holds it, and no longer (S3).</summary>
public sealed class ClientMemoryTests : IAsyncLifetime
{
    private const int MiB = 1 << 20;

    private readonly ByteBudget _memory = new(32 * MiB);
    private readonly ByteBudget _reads = new(16 * MiB);
    private readonly FrameBuffer _frames = new();
    private SocketPair _pair = null!;
    private Task _serving = Task.CompletedTask;

    private LoopAlone Alone { get; } = new(new MemoryLog());

    public async Task InitializeAsync()
    {
        _pair = await SocketPair.CreateAsync();
        _pair.Right.SendBufferSize = 4096;
        await Alone.PutAsync("k", new string('a', MiB));
        var services = new ClientServices(Alone.Loop, Alone.Store, (_, _) => true, asked => asked);
        var options = new TransportOptions { LongFrameTimeout = Timeout.InfiniteTimeSpan };
        _serving = new ClientConnection(new NetworkStream(_pair.Right, ownsSocket: true), services, options, _memory, _reads, FrameFormat.ClientFrameBytesMax)
            .RunAsync(default);
    }

    public async Task DisposeAsync()
    {
        _pair.Dispose();
        Exception? end = await Record.ExceptionAsync(() => _serving);
        await Alone.DisposeAsync();
        Assert.True(end is null || TcpSockets.IsConnectionGone(end), $"{end}");
        Assert.Equal((0, 0), (_memory.Held, _reads.Held));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_response_that_is_not_read_is_counted(bool isScan)
    {
        for (ulong id = 0; id < 20; id++)
        {
            if (isScan) MessageEncoder.Write(_frames, new ClientScan(id, ReadConsistency.Eventual, 10), "k"u8, false, default);
            else MessageEncoder.Write(_frames, new ClientGet(id, ReadConsistency.Eventual), new("k"u8));
        }

        await _pair.Left.SendAsync(_frames.WrittenMemory);
        await TestWait.UntilAsync(() => _memory.Held >= MiB);
    }

    [Fact]
    public async Task A_long_request_is_counted_in_full_before_it_has_arrived()
    {
        MessageEncoder.Write(_frames, new ClientGet(1, ReadConsistency.Eventual), new(new byte[MiB]));
        await _pair.Left.SendAsync(_frames.WrittenMemory[..(MiB / 2)]);
        await TestWait.UntilAsync(() => _memory.Held >= MiB);
    }

    [Fact]
    public async Task Short_reads_that_wait_are_counted_separately_from_long_requests()
    {
        for (ulong id = 0; id < 2000; id++) MessageEncoder.Write(_frames, new ClientGet(id, ReadConsistency.Eventual), new("k"u8));
        await _pair.Left.SendAsync(_frames.WrittenMemory);
        await TestWait.UntilAsync(() => _reads.Held >= 100_000);
        Assert.InRange(_memory.Held, 0, MiB);
    }

    [Fact]
    public async Task The_first_byte_of_the_next_request_does_not_keep_the_buffer_of_a_long_one()
    {
        MessageEncoder.Write(_frames, new ClientGet(1, ReadConsistency.Eventual), new(new byte[MiB]));
        await _pair.Left.SendAsync((byte[])[.. _frames.WrittenSpan, 1]);
        Assert.Equal(1, await _pair.Left.ReceiveAsync(new byte[1]));
        await TestWait.UntilAsync(() => _memory.Held == 0);
    }
}

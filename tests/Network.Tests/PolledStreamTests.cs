using System.Net.Sockets;
using DEngine.Runtime.Polling;
using DEngine.Runtime.Tests;
using DEngine.Runtime.Tests.EventLoop;
using DEngine.Storage;

namespace DEngine.Network.Tests;

/// <summary>Connections that the loop reads itself.</summary>
public sealed class PolledStreamTests : IAsyncLifetime, IAsyncDisposable
{
    private LoopAlone _alone = null!;
    private SocketPair _pair = null!;
    private Stream _stream = null!;

    public async Task InitializeAsync()
    {
        _alone = new LoopAlone(new MemoryLog());
        _pair = await SocketPair.CreateAsync();
        _stream = _alone.Loop.Adopt(new NetworkStream(_pair.Right, ownsSocket: true), isPeer: false);
    }

    public async Task DisposeAsync()
    {
        await _stream.DisposeAsync();
        _pair.Dispose();
        await _alone.DisposeAsync();
    }

    async ValueTask IAsyncDisposable.DisposeAsync() => await DisposeAsync();

    [Theory]
    [InlineData(1)]
    [InlineData(7)]
    [InlineData(4096)]
    public async Task Bytes_that_come_together_with_the_end_are_all_read(int bufferBytes)
    {
        byte[] sent = Bytes(4096);
        await _pair.Left.SendAsync(sent);
        _pair.Left.Shutdown(SocketShutdown.Send);

        using var received = new MemoryStream();
        await _stream.CopyToAsync(received, bufferBytes).WaitAsync(TestWait.Long);
        Assert.Equal(sent, received.ToArray());
    }

    [Fact]
    public async Task A_write_that_does_not_fit_arrives_intact_and_the_loop_keeps_running_meanwhile()
    {
        byte[] sent = Bytes(32 << 20);
        Task writing = _stream.WriteAsync(sent).AsTask();
        await _alone.PutAsync("key", "value");
        Assert.False(writing.IsCompleted);

        byte[] received = new byte[sent.Length];
        await using var other = new NetworkStream(_pair.Left);
        await Task.WhenAll(writing, other.ReadExactlyAsync(received).AsTask()).WaitAsync(TestWait.Long);
        Assert.True(sent.AsSpan().SequenceEqual(received));
    }

    [Fact]
    public async Task Closing_fails_pending_reads_and_writes_even_if_the_loop_hangs()
    {
        using var release = new ManualResetEventSlim();
        var hangs = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task hanging = _alone.Loop.CallAsync((_, _) => hangs.TrySetResult() && release.Wait(TestWait.Long));
        await hangs.Task.WaitAsync(TestWait.Long);
        Task reading = _stream.ReadAsync(new byte[1]).AsTask(), writing = _stream.WriteAsync(new byte[32 << 20]).AsTask();

        PolledStream.Close(_pair.Right);

        await Assert.ThrowsAsync<IOException>(() => reading.WaitAsync(TestWait.Long));
        await Assert.ThrowsAsync<IOException>(() => writing.WaitAsync(TestWait.Long));
        release.Set();
        await hanging;
    }

    [Fact]
    public async Task A_connection_outlives_its_loop_for_the_last_responses()
    {
        await _alone.DisposeAsync();
        ValueTask<int> reading = _stream.ReadAsync(new byte[2]);
        await _pair.Left.SendAsync(new byte[1]);
        Assert.Equal(1, await reading.AsTask().WaitAsync(TestWait.Long));
    }

    [Fact]
    public async Task A_socket_that_has_waited_in_a_handshake_wakes_only_the_loop()
    {
        if (!OperatingSystem.IsLinux()) return;
        using SocketPair pair = await SocketPair.CreateAsync();
        Task<int> handshake = pair.Right.ReceiveAsync(new byte[1]);
        await pair.Left.SendAsync(Bytes(1));
        await handshake.WaitAsync(TestWait.Long);

        await using Stream adopted = _alone.Loop.Adopt(new NetworkStream(pair.Right, ownsSocket: true), isPeer: true);

        string inode = long.Parse(new FileInfo($"/proc/self/fd/{pair.Right.Handle}").LinkTarget!["socket:[".Length..^1], provider: null)
            .ToString("x", provider: null);
        Assert.Single(Directory.GetFiles("/proc/self/fdinfo"), descriptor => TextOf(descriptor).Contains($" ino:{inode} ", StringComparison.Ordinal));
    }

    private static string TextOf(string descriptor)
    {
        try
        {
            return File.ReadAllText(descriptor);
        }
        catch (IOException)
        {
            // Another test has closed it.
            return "";
        }
    }

    private static byte[] Bytes(int count)
    {
        byte[] bytes = new byte[count];
        new Random(1).NextBytes(bytes);
        return bytes;
    }
}

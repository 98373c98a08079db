using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;
using DEngine.Network.Tests;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Protocol.Wire.Greeting;
using Xunit.Abstractions;

namespace DEngine.Server.Tests.Processes;

public sealed class GarbageTests(ITestOutputHelper output)
{
    private const long MemoryGrowthMax = 96L << 20;

    [Fact]
    [Trait("Size", "Long")]
    public async Task Garbage_on_a_real_port_disturbs_nothing_and_is_logged_once_per_source()
    {
        using RealCluster cluster = await RealCluster.StartSteadyAsync(nodes: 3, leader: 1);
        long term = await cluster.TermOfAsync(1);
        long? memory = cluster[1].PeakMemory;
        Random random = new(1);
        List<Task> attacks = [];
        for (int i = 0; i < 200; i++)
        {
            IPEndPoint target = IPEndPoint.Parse(cluster.Addresses[i % 3]);
            byte[] noise = new byte[random.Next(1, 5000)];
            random.NextBytes(noise);
            attacks.Add(SendAsync(target, noise));
            noise = [Handshake.FirstByte, .. noise];
            attacks.Add(SendAsync(target, noise));
            attacks.Add(SendAsync(target, [.. "GET "u8, .. noise]));
            attacks.Add(SendAsync(target, [.. Hello("dengine"), .. HalfAFrame()]));
            attacks.Add(SendAsync(target, [.. Hello("dengine"), .. FrameOf4Gigabytes()]));
            attacks.Add(SendAsync(target, Hello("another cluster")));
        }

        // Writes are acknowledged while the garbage is being sent.
        for (int i = 0; i < 20; i++) Assert.Equal(0, (await cluster.Run("put", $"k{i}", "v")).ExitCode);
        await Task.WhenAll(attacks).WaitAsync(RealCluster.WaitLimit);
        for (int node = 1; node <= 3; node++)
        {
            await cluster[node].UntilOutputContainsAsync("Closed a connection from 127.0.0.1");
            string[] lines = LinesWith(cluster[node].Output, "Closed a connection from 127.0.0.1");
            Assert.Single(lines);
            output.WriteLine(cluster[node].Output);
        }
        Assert.Equal((1, term), (await cluster.LeaderAsync(), await cluster.TermOfAsync(1)));
        if (memory is { } before) Assert.InRange(cluster[1].PeakMemory!.Value - before, 0, MemoryGrowthMax);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_body_of_100_megabytes_is_rejected_without_being_buffered(bool isChunked)
    {
        const int Clients = 4;
        using RealCluster cluster = await RealCluster.StartAsync(nodes: 1);
        IPEndPoint target = IPEndPoint.Parse(cluster.Addresses[0]);
        Assert.Equal(0, (await cluster.Run("put", "k", "v")).ExitCode);
        long? memory = cluster[1].PeakMemory;
        string[] responses = await Task.WhenAll(Enumerable.Range(0, Clients).Select(_ => PostAsync(target, 100 << 20, isChunked)));
        Assert.All(responses, response =>
        {
            Assert.StartsWith("HTTP/1.1 413 ", response, StringComparison.Ordinal);
            Assert.Contains("\"too_large\"", response, StringComparison.Ordinal);
        });
        Assert.Equal(0, (await cluster.Run("put", "k", "w")).ExitCode);
        Assert.Empty(LinesWith(cluster[1].Output, " error "));
        if (memory is not { } before)
        {
            output.WriteLine("this system does not say how much memory a process has had: not looked at");
            return;
        }
        long grown = cluster[1].PeakMemory!.Value - before;
        output.WriteLine($"{Clients} bodies of 100 MB cost {grown >> 20} MB at most");
        Assert.InRange(grown, 0, MemoryGrowthMax);
    }

    [Fact]
    [Trait("Size", "Long")]
    public async Task A_node_of_another_cluster_is_rejected_and_both_sides_log_it_once()
    {
        using RealCluster cluster = await RealCluster.StartSteadyAsync(nodes: 3, leader: 1);
        long term = await cluster.TermOfAsync(1);
        DirectoryInfo directory = Directory.CreateTempSubdirectory("dengine-stranger-");
        int port = FreePorts.Take(1)[0];
        using var toFirst = new LoopbackProxy(IPEndPoint.Parse(cluster.Addresses[0]).Port);
        string config = Path.Combine(directory.FullName, "stranger");
        File.WriteAllText(config + ".toml", $$"""
            [cluster]
            cluster_id = "another"
            node_id = 9
            listen_address = "127.0.0.1:{{port}}"
            initial_cluster = [{ id = 9, address = "127.0.0.1:{{port}}" }, { id = 1, address = "{{toFirst.Address}}" }]
            db_root_dir = "{{directory.FullName}}/db"
            log_dir = "{{directory.FullName}}/logs"
            """);
        using (RealNode nonMember = new(config))
        {
            await nonMember.UntilOutputContainsAsync("rejected this node");
            await cluster[1].UntilOutputContainsAsync("Closed a connection from 127.0.0.1");

            // The cluster accepts writes during several more connection attempts.
            int rejected = toFirst.Pipes.Count;
            await Waiting.UntilAsync(async () =>
            {
                Assert.Equal(0, (await cluster.Run("put", "k", "v")).ExitCode);
                return toFirst.Pipes.Count > rejected + 3;
            });
            string rejection = Assert.Single(LinesWith(nonMember.Output, "rejected this node"));
            Assert.Contains("it belongs to cluster \"dengine\"", rejection, StringComparison.Ordinal);
            string closed = Assert.Single(LinesWith(cluster[1].Output, "Closed a connection from 127.0.0.1"));
            Assert.Contains("expects cluster \"another\"", closed, StringComparison.Ordinal);
            output.WriteLine(nonMember.Output);
            output.WriteLine(cluster[1].Output);
        }
        directory.Delete(recursive: true);
        Assert.Equal((1, term), (await cluster.LeaderAsync(), await cluster.TermOfAsync(1)));
    }

    private static string[] LinesWith(string output, string what) =>
        [.. output.Split(Environment.NewLine).Where(line => line.Contains(what, StringComparison.Ordinal))];

    private static byte[] Hello(string cluster)
    {
        byte[] buffer = new byte[Handshake.HelloBytesMax];
        ClientHello hello = new()
        {
            VersionMin = 1,
            VersionMax = 1,
            Role = ConnectionRole.Client,
            ClusterId = cluster,
            Sender = NodeId.None,
            Target = NodeId.None,
            FrameBytesMax = FrameFormat.ClientFrameBytesMax,
        };
        return buffer[..Handshake.Write(buffer, hello)];
    }

    private static byte[] HalfAFrame()
    {
        FrameBuffer buffer = new();
        MessageEncoder.Write(buffer, new ClientGet(1, ReadConsistency.Eventual), new(new byte[100]));
        return buffer.WrittenSpan[..50].ToArray();
    }

    /// <summary>Builds a frame whose header checksum is valid, so that only the length is wrong.</summary>
    private static byte[] FrameOf4Gigabytes()
    {
        byte[] frame = new byte[FrameFormat.OverheadBytes];
        BinaryPrimitives.WriteUInt32LittleEndian(frame, uint.MaxValue);
        uint checksum = uint.MaxValue;
        for (int i = 0; i < 4; i++) checksum = System.Numerics.BitOperations.Crc32C(checksum, frame[i]);
        BinaryPrimitives.WriteUInt32LittleEndian(frame.AsSpan(4), ~checksum);
        return frame;
    }

    private static async Task SendAsync(IPEndPoint target, byte[] bytes)
    {
        using Socket socket = new(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(target);
            await socket.SendAsync(bytes);
            socket.Shutdown(SocketShutdown.Send);
            byte[] response = new byte[4096];
            while (await socket.ReceiveAsync(response) > 0)
            {
                // Reads until the node closes the connection.
            }
        }
        catch (SocketException)
        {
            // The node has already closed the connection, which is fine too.
        }
    }

    /// <summary>Sends a body without <c>Expect: 100-continue</c>, and returns the node's response.</summary>
    private static async Task<string> PostAsync(IPEndPoint target, int bodyBytes, bool isChunked)
    {
        const int ChunkBytes = 1 << 16;
        using Socket socket = new(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(target);
        string length = isChunked ? "Transfer-Encoding: chunked" : $"Content-Length: {bodyBytes}";
        await socket.SendAsync(Encoding.ASCII.GetBytes($"POST /put HTTP/1.1\r\nHost: localhost\r\n{length}\r\n\r\n"));
        byte[] chunk = new byte[ChunkBytes];
        chunk.AsSpan().Fill((byte)' ');
        byte[] piece = isChunked ? [.. Encoding.ASCII.GetBytes($"{ChunkBytes:x}\r\n"), .. chunk, .. "\r\n"u8] : chunk;
        Task sending = Task.Run(async () =>
        {
            for (int sent = 0; sent < bodyBytes; sent += ChunkBytes) await socket.SendAsync(piece);
        });
        byte[] response = new byte[4096];
        int count = await socket.ReceiveAsync(response).WaitAsync(RealCluster.WaitLimit);
        socket.Dispose();
        await Record.ExceptionAsync(() => sending);
        return Encoding.UTF8.GetString(response, 0, count);
    }
}

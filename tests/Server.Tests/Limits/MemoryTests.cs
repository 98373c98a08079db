using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using DEngine.Etcd.Rpc;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Server.Tests.Processes;
using Google.Protobuf;
using Xunit.Abstractions;

namespace DEngine.Server.Tests.Limits;

[Collection(nameof(Flood))]
public sealed class MemoryTests(ITestOutputHelper output) : IDisposable
{
    private const int MiB = 1 << 20;
    private const long MB = 1_000_000;

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    private static TimeSpan Duration => TimeSpan.FromSeconds(Flood.IsFullSize ? 60 : 2);

    public void Dispose() => _http.Dispose();

    [Theory]
    [InlineData("HTTP")]
    [InlineData("native")]
    [Trait("Size", "Long")]
    public async Task Four_hundred_writers_of_a_megabyte_are_rejected_before_memory_grows(string way)
    {
        using RealCluster cluster = await RealCluster.StartAsync(nodes: 3, RealCluster.DefaultTimeouts);
        byte[][] bodies = [.. Enumerable.Range(0, 16).Select(key => Encoding.UTF8.GetBytes($$"""{"key":"{{key}}","value":"{{new string('a', MiB)}}"}"""))];
        ConcurrentDictionary<string, int> outcomes = [];
        DateTime end = DateTime.UtcNow + Duration;
        await Task.WhenAll(Enumerable.Range(0, 400).Select(writer => Task.Run(async () =>
        {
            string address = cluster.Addresses[writer % 3];
            await using DEngineClient? client = way == "native" ? DEngineClient.Connect(address) : null;
            do
            {
                string outcome = await (client is null ? PutAsync(address, bodies[writer % 16]) : PutAsync(client, bodies[writer % 16]));
                outcomes.AddOrUpdate(outcome, 1, (_, count) => count + 1);
                if (outcome != "ok") await Task.Delay(1000);
            }
            while (DateTime.UtcNow < end + (outcomes.ContainsKey("ok") ? TimeSpan.Zero : RealCluster.WaitLimit));
        })));
        await CheckAsync(cluster, $"400 {way} writers of 1 MiB, {string.Join(", ", outcomes.Select(pair => $"{pair.Value} {pair.Key}"))}");
        Assert.Superset(new HashSet<string> { "ok", ErrorCodes.Overloaded }, outcomes.Keys.ToHashSet());
    }

    /// <summary>The node has the heap of a 512 MiB container. 128 connections each keep 200 puts of 30 KB in flight, which all replace one value.</summary>
    [Fact]
    [Trait("Size", "Long")]
    public async Task A_full_single_node_rejects_a_flood_of_puts_and_recovers()
    {
        using RealCluster cluster = await RealCluster.StartAsync(nodes: 1, "", "env", $"DOTNET_GCHeapHardLimit={384 << 20:x}");
        await using DEngineClient client = new(new DEngineClientOptions { Endpoints = cluster.Addresses, RequestTimeout = RealCluster.WaitLimit });
        const int KeyLength = 1000, KeysPerBatch = 128;
        int batches = 0;
        await Assert.ThrowsAsync<StorageFullException>(async () =>
        {
            for (; batches < 10_000; batches++)
                await client.CommitAsync(Txn.Do(Enumerable.Range(0, KeysPerBatch).Select(key => Txn.Put($"{batches}/{key}/".PadRight(KeyLength, 'k'), "v"))));
        });
        Assert.InRange(batches * KeysPerBatch * (KeyLength + 176L), 214 * MiB, 216 * MiB);

        PutRequest put = new() { Key = ByteString.CopyFromUtf8("first"), Value = ByteString.CopyFrom(new byte[30_000]) };
        PutFlood[] floods = [.. Enumerable.Range(0, 128).Select(_ => new PutFlood(put, putsInFlight: 200))];
        try
        {
            foreach (PutFlood flood in floods) await flood.ConnectAsync(cluster.Addresses[0]);
            using CancellationTokenSource stop = new(TimeSpan.FromSeconds(TestSize.Of(quick: 20, full: 60)));
            await Task.WhenAll(floods.Select(flood => Task.Run(() => flood.RunAsync(stop.Token))));
        }
        finally
        {
            foreach (PutFlood flood in floods) flood.Dispose();
        }

        (int applied, int rejected) = (floods.Sum(flood => flood.Applied), floods.Sum(flood => flood.Rejected));
        output.WriteLine($"{applied} puts applied, {rejected} rejected");
        await RealCluster.UntilAsync(async () =>
        {
            Assert.DoesNotMatch("OutOfMemory|Insufficient memory", cluster[1].Output);
            Assert.False(cluster[1].HasExited, cluster[1].Output);
            return await Record.ExceptionAsync(() => client.PutAsync("first"u8.ToArray(), new byte[MiB]).AsTask()) is null;
        });
        Assert.True(applied > 0 && rejected > 0, $"{applied} puts were applied, and {rejected} were rejected.");
    }

    [Theory]
    [InlineData("bodies that trickle")]
    [InlineData("short bodies that trickle")]
    [InlineData("frames that trickle")]
    [InlineData("HTTP answers that are not read")]
    [InlineData("native answers that are not read")]
    [Trait("Size", "Long")]
    public async Task Slow_clients_hold_little_memory(string kind)
    {
        using RealCluster cluster = await RealCluster.StartAsync(nodes: 1);
        for (int key = 0; key < 4; key++) await cluster.PutAsync($"k{key}", new string('\0', MiB));
        FrameBuffer frames = new();
        if (kind.StartsWith("frames", StringComparison.Ordinal)) MessageEncoder.Write(frames, new ClientCommand(1, EntryKind.Command), new(new byte[MiB]));
        for (ulong id = 0; id < 100; id++) MessageEncoder.Write(frames, new ClientScan(id, ReadConsistency.Eventual, 10), "k"u8, false, default);
        (byte[] opening, int count) = kind switch
        {
            "bodies that trickle" => ([.. PutHead(MiB), .. new byte[900_000]], Flood.IsFullSize ? 10_000 : 1000),
            "short bodies that trickle" => ([.. PutHead(8192), .. new byte[8000]], Flood.IsFullSize ? 10_000 : 1000),
            "frames that trickle" => ([.. Flood.Hello(0), .. frames.WrittenSpan[..900_000]], Flood.IsFullSize ? 10_000 : 1000),
            "native answers that are not read" => ([.. Flood.Hello(0), .. frames.WrittenSpan], 300),
            _ => ("GET /scan HTTP/1.1\r\nHost: localhost\r\n\r\n"u8.ToArray(), 300),
        };
        await using (await Flood.StartAsync(cluster.Addresses[0], count, _ => opening, trickles: true))
            await Task.Delay(Flood.IsFullSize ? Duration : Duration / 2);
        await CheckAsync(cluster, $"{count} {kind}");
        Assert.False(cluster.LogOf(1).Contains("Kestrel", StringComparison.Ordinal), cluster.LogOf(1));
    }

    [Theory]
    [InlineData("POST /put", 400, "Origin")]
    [InlineData("GET /cluster", 200, "members")]
    public async Task Every_request_with_an_unsent_body_gets_its_response_and_the_node_waits_for_a_bounded_number_of_bodies(
        string request, int status, string word)
    {
        using RealCluster cluster = await RealCluster.StartAsync(nodes: 1);
        List<TcpClient> clients = [];
        try
        {
            for (bool isClosed = false; !isClosed;)
            {
                Assert.InRange(clients.Count, 0, 3000);
                clients.Add(new TcpClient());
                await clients[^1].ConnectAsync(IPEndPoint.Parse(cluster.Addresses[0]));
                NetworkStream stream = clients[^1].GetStream();
                await stream.WriteAsync(Encoding.ASCII.GetBytes($"{request} HTTP/1.1\r\nHost: localhost\r\nOrigin: http://b\r\nContent-Length: 99\r\n\r\n"));
                using StreamReader response = new(stream, leaveOpen: true);
                Assert.StartsWith($"HTTP/1.1 {status}", await response.ReadLineAsync(), StringComparison.Ordinal);
                while (await response.ReadLineAsync() is { Length: > 0 } header) isClosed |= header == "Connection: close";
                Assert.Contains(word, isClosed ? await response.ReadToEndAsync() : await response.ReadLineAsync(), StringComparison.Ordinal);
            }
            Assert.InRange(clients.Count, 1025, 3001);
        }
        finally
        {
            clients.ForEach(client => client.Dispose());
        }
        await cluster.PutAsync("afterwards", "1");
        Assert.False(cluster.LogOf(1).Contains("Kestrel", StringComparison.Ordinal), cluster.LogOf(1));
    }

    /// <summary>The values are zero bytes, each of which takes six bytes in JSON.</summary>
    [Theory]
    [InlineData("memory")]
    [InlineData("faster")]
    public async Task A_scan_of_the_entire_store_uses_little_memory(string store)
    {
        using RealCluster cluster = await RealCluster.StartAsync(nodes: 1, $"[storage]\nstate_machine = '{store}'");
        int keys = Flood.IsFullSize ? 1024 : 16;
        await using DEngineClient client = new(new DEngineClientOptions { Endpoints = cluster.Addresses, RequestTimeout = RealCluster.WaitLimit });
        for (int key = 0; key < keys; key++) await client.PutAsync($"k{key:0000}", new string('\0', MiB));
        long before = cluster[1].ResetPeakMemory();
        int seen = 0;
        for (bool more = true; more;)
        {
            using JsonDocument page = JsonDocument.Parse(
                await _http.GetByteArrayAsync(new Uri($"http://{cluster.Addresses[0]}/scan?prefix=k&limit=10000&after=k{seen - 1:0000}")));
            foreach (JsonElement entry in page.RootElement.GetProperty("entries").EnumerateArray())
                Assert.Equal(($"k{seen++:0000}", MiB), (entry.GetProperty("key").GetString(), entry.GetProperty("value").GetString()!.Length));
            Assert.InRange(page.RootElement.GetProperty("entries").GetArrayLength(), 1, 4);
            more = page.RootElement.GetProperty("more").GetBoolean();
        }
        long growth = cluster[1].PeakMemory!.Value - before;
        output.WriteLine($"a scan over {keys} MiB in {store}: {growth / MB} MB beside {before / MB} MB");
        Assert.Equal(keys, seen);
        Assert.InRange(growth, long.MinValue, 64 * MB);
    }

    private static byte[] PutHead(int bytes) => Encoding.ASCII.GetBytes($"POST /put HTTP/1.1\r\nHost: localhost\r\nContent-Length: {bytes}\r\n\r\n");

    private static async Task<string> PutAsync(DEngineClient client, byte[] body)
    {
        try
        {
            await client.PutAsync(body.AsMemory(0, 12), body.AsMemory(0, MiB));
            return "ok";
        }
        catch (DEngineException e)
        {
            return e.Code;
        }
    }

    private async Task<string> PutAsync(string address, byte[] body)
    {
        using ByteArrayContent content = new(body);
        using HttpResponseMessage response = await _http.PostAsync(new Uri($"http://{address}/put"), content);
        if (response.StatusCode == HttpStatusCode.TooManyRequests) Assert.NotNull(response.Headers.RetryAfter);
        return response.IsSuccessStatusCode
            ? "ok"
            : JsonElement.Parse(await response.Content.ReadAsStringAsync()).GetProperty("error").GetString()!;
    }

    private async Task CheckAsync(RealCluster cluster, string what)
    {
        await cluster.PutAsync("afterwards", new string('a', MiB));
        long[] peaks = [.. cluster.Addresses.Select((_, place) => cluster[place + 1].PeakMemory!.Value / MB)];
        output.WriteLine($"{what}: at most {string.Join(", ", peaks)} MB");
        Assert.All(peaks, peak => Assert.InRange(peak, 1, 600));
    }
}

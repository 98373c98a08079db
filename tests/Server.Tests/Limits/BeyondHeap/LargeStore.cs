using DEngine.Etcd.Rpc;
using DEngine.Server.Tests.Processes;
using Grpc.Net.Client;

namespace DEngine.Server.Tests.Limits.BeyondHeap;

/// <summary>A real node whose values are on disk and exceed its heap. They were written in key order.</summary>
public class LargeStore : IAsyncLifetime
{
    internal const string Prefix = "large/";
    internal const int Keys = 220, ValueBytes = 1 << 20;

    internal RealCluster Cluster { get; private set; } = null!;

    internal GrpcChannel Channel { get; private set; } = null!;

    internal KV.KVClient Client => new(Channel);

    protected virtual string Settings => "[storage]\nstate_machine = 'faster'";

    internal static string KeyOf(int number) => $"{Prefix}{number:D3}";

    internal static string ValueOf(int number) => $"{number:D3}".PadRight(ValueBytes, 'v');

    internal static string[] WithHeapOf(int megabytes) => ["env", $"DOTNET_GCHeapHardLimit={megabytes << 20:x}"];

    /// <summary>Runs a program that must succeed, and returns its output.</summary>
    internal static async Task<string> RunAsync(params string[] command)
    {
        using RealNode program = RealNode.Run(command);
        Assert.True(await program.WaitForExitAsync() == 0, program.Output);
        return program.Output;
    }

    public async Task InitializeAsync()
    {
        Cluster = await RealCluster.StartAsync(nodes: 1, Settings, WithHeapOf(192));
        Channel = GrpcChannel.ForAddress(
            $"http://{Cluster.Endpoints}", new GrpcChannelOptions { MaxReceiveMessageSize = null, HttpHandler = new SocketsHttpHandler { UseProxy = false } });
        await using DEngineClient client = new(new DEngineClientOptions { Endpoints = Cluster.Addresses, RequestTimeout = RealCluster.WaitLimit });
        for (int number = 0; number < Keys; number++) await client.PutAsync(KeyOf(number), ValueOf(number));
    }

    public Task DisposeAsync()
    {
        Channel.Dispose();
        Cluster.Dispose();
        return Task.CompletedTask;
    }
}

/// <summary>A large store that uses the default state machine.</summary>
public sealed class LargePagedStore : LargeStore
{
    protected override string Settings => "";
}

using DEngine.Server.Tests.Etcd.Support;
using Etcdserverpb;
using Grpc.Core;
using Grpc.Net.Client;

namespace DEngine.Server.Tests.Etcd.Clients;

/// <summary>Follows a prefix as Kubernetes' cache does: one watch with previous values and progress, resumed at the next node after an error.</summary>
internal sealed class Informer(GrpcChannel[] nodes, int node, long listed)
{
    public const string Prefix = "/registry/pods/", PrefixEnd = "/registry/pods0";

    private long _revision = listed;

    /// <summary>Every event up to this revision has arrived.</summary>
    public long Revision => Volatile.Read(ref _revision);

    /// <summary>The received events. Read them only after the run has ended.</summary>
    public List<Mvccpb.Event> Events { get; } = [];

    public int Resumptions { get; private set; }

    public static bool IsOutage(RpcException error) => error.StatusCode is StatusCode.Unavailable or StatusCode.Internal or StatusCode.DeadlineExceeded;

    public async Task RunAsync(CancellationToken end)
    {
        while (!end.IsCancellationRequested)
        {
            try
            {
                await WatchAsync(nodes[(node + Resumptions) % nodes.Length], end);
            }
            catch (RpcException error) when (IsOutage(error) || end.IsCancellationRequested)
            {
                Resumptions++;
                await Task.Delay(50, CancellationToken.None);
            }
        }
    }

    private static async Task AskAsync(IClientStreamWriter<WatchRequest> requests, WatchCreateRequest watch)
    {
        try
        {
            for (WatchRequest request = new() { CreateRequest = watch }; ; request = new() { ProgressRequest = new() })
            {
                await requests.WriteAsync(request);
                await Task.Delay(100);
            }
        }
        catch (Exception error) when (error is RpcException or InvalidOperationException or IOException or OperationCanceledException)
        {
            // The stream has ended, and its reader learns why.
        }
    }

    private async Task WatchAsync(GrpcChannel channel, CancellationToken end)
    {
        using var call = new Etcdserverpb.Watch.WatchClient(channel).Watch(new Metadata { { "hasleader", "true" } }, cancellationToken: end);
        _ = AskAsync(
            call.RequestStream,
            new() { Key = Bytes.Of(Prefix), RangeEnd = Bytes.Of(PrefixEnd), StartRevision = Revision + 1, PrevKv = true, ProgressNotify = true });
        await foreach (WatchResponse response in call.ResponseStream.ReadAllAsync(CancellationToken.None))
        {
            Assert.False(response.Canceled, $"the watch from {Revision + 1} has ended: {response}");
            if (response.Created) continue;
            if (response.Events.Count == 0)
            {
                Assert.True(response.Header.Revision >= Revision, $"progress to {response.Header.Revision} came after revision {Revision}");
                Volatile.Write(ref _revision, response.Header.Revision);
                continue;
            }

            Assert.True(response.Events[0].Kv.ModRevision > Revision, $"{response.Events[0]} came after revision {Revision}");
            Events.AddRange(response.Events);
            Volatile.Write(ref _revision, response.Events[^1].Kv.ModRevision);
        }
    }
}

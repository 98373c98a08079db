using System.Text;
using DEngine.Etcd.Rpc;
using Google.Protobuf;
using Grpc.Core;

namespace DEngine.Server.Tests.Etcd.Services;

public sealed class AlarmTests : IAsyncLifetime
{
    private const string Cause = "The memory budget of node";

    private readonly GrpcNode _node = new() { Configure = static options => options.Memory.MaxBytes = 16 << 20 };

    public Task InitializeAsync() => _node.InitializeAsync();

    public Task DisposeAsync() => _node.DisposeAsync();

    [Fact]
    public async Task A_full_memory_budget_is_reported_to_callers_and_raises_NOSPACE_until_keys_are_deleted()
    {
        Assert.Empty(await AlarmsAsync());

        for (int key = 0; ; key++)
        {
            try
            {
                await _node.Keys.PutAsync(new() { Key = GrpcNode.Utf8($"k{key}".PadRight(4000)), Value = ByteString.Empty });
            }
            catch (RpcException rejection) when (rejection.StatusCode == StatusCode.ResourceExhausted)
            {
                if (!rejection.Status.Detail.EndsWith("database space exceeded", StringComparison.Ordinal)) continue;
                Assert.StartsWith(Cause, Encoding.UTF8.GetString(rejection.Trailers.GetValueBytes("dengine-detail-bin")!), StringComparison.Ordinal);
                break;
            }
        }

        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var put = new StringContent($$"""{"key":"{{Convert.ToBase64String(new byte[4000])}}"}""");
        using HttpResponseMessage response = await http.PostAsync(new Uri($"http://{_node.Engine.Options.Cluster.ListenAddress}/v3/kv/put"), put);
        Assert.StartsWith(Cause, Assert.Single(response.Headers.GetValues("DEngine-Detail")), StringComparison.Ordinal);

        await Processes.RealCluster.UntilAsync(async () => await AlarmsAsync() is [AlarmType.Nospace]);
        await _node.Engine.Client.DeleteAllAsync(KeyRange.Prefix("k"));
        await Processes.RealCluster.UntilAsync(async () => await AlarmsAsync() is []);
    }

    private async Task<AlarmType[]> AlarmsAsync() =>
        [.. (await new Maintenance.MaintenanceClient(_node.Channel).AlarmAsync(new())).Alarms.Select(static alarm => alarm.Alarm)];
}

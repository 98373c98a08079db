using DEngine.Etcd.Rpc;
using DEngine.Server.CommandLine;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Etcd.Admin;
using DEngine.Server.Tests.Etcd.Services;
using Grpc.Core;
using Grpc.Net.Client;
using static DEngine.Server.Tests.Processes.CorruptedValues.CorruptedValue;

namespace DEngine.Server.Tests.Processes.CorruptedValues;

/// <summary>A backup is the first reader of a corrupted value, and has already sent bytes when it reaches it.</summary>
public sealed class OnlineBackupTests : IAsyncLifetime
{
    private RealCluster _cluster = null!;
    private string _page = "";

    public async Task InitializeAsync()
    {
        _cluster = await StartAsync();
        _page = await KillAndCorruptAsync(_cluster);
        _cluster.Start(1);
        await _cluster.PutAsync("again", "1");
    }

    public Task DisposeAsync()
    {
        _cluster.Dispose();
        return Task.CompletedTask;
    }

    [Fact]
    public async Task The_command_names_the_cause_and_leaves_no_file()
    {
        using ScratchDirectory directory = new();

        Session saved = await _cluster.Run("snapshot", "save", Path.Combine(directory.Path, "backup"), "--json");

        AssertNamesCause(saved.Error);
        Assert.Equal(ExitCode.Unreachable, saved.ExitCode);
        Assert.Contains("\"error\":\"not_ready\"", saved.Out, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFileSystemEntries(directory.Path));
        await _cluster.UntilLoggedAsync(1, $"its key is {Key}");
    }

    [Fact]
    public async Task A_plain_HTTP_download_fails_instead_of_appearing_complete()
    {
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });

        await Assert.ThrowsAsync<HttpRequestException>(() => http.GetByteArrayAsync(new Uri($"http://{_cluster.Endpoints}/snapshot")));
    }

    [Fact]
    public async Task An_etcd_client_gets_the_cause()
    {
        using GrpcChannel channel = GrpcChannel.ForAddress(
            $"http://{_cluster.Endpoints}", new GrpcChannelOptions { HttpHandler = new SocketsHttpHandler { UseProxy = false } });
        using AsyncServerStreamingCall<SnapshotResponse> backup = new Maintenance.MaintenanceClient(channel)
            .Snapshot(new SnapshotRequest(), deadline: GrpcNode.Deadline);

        RpcException failure = await Assert.ThrowsAsync<RpcException>(async () => await backup.ResponseStream.ReadAllAsync().CountAsync());

        Assert.Equal(StatusCode.Unavailable, failure.StatusCode);
        AssertNamesCause(failure.Status.Detail);
    }

    private void AssertNamesCause(string error) =>
        Assert.All([_page, "corrupted", "dengine snapshot restore"], part => Assert.True(error.Contains(part, StringComparison.Ordinal), error));
}

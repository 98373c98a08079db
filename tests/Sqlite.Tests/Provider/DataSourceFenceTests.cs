using System.Data.Common;
using System.Threading.Channels;
using Dapper;
using DEngine.Configuration;
using DEngine.Server.Tests;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace DEngine.Sqlite.Tests.Provider;

public sealed class DataSourceFenceTests : IAsyncLifetime
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("dengine-sqlite-");
    private readonly Channel<Job> _started = Channel.CreateUnbounded<Job>();
    private IHost[] _hosts = [];

    public Task InitializeAsync()
    {
        ClusterMember[] members = [.. FreePorts.Take(2).Select((port, i) => new ClusterMember { Id = (uint)i + 1, Address = $"127.0.0.1:{port}" })];
        _hosts = Array.ConvertAll(members, member =>
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
            builder.Services.AddSingleton(_started).AddSingleton(new EngineServices { RequestTimeout = Waiting.Limit }).AddDEngine(options =>
            {
                SteadyCluster.Configure(options);
                options.Cluster = new() { NodeId = member.Id, ListenAddress = member.Address, InitialCluster = [.. members], DbRootDir = _folder.FullName };
            }).AddDEngineDatabase("db").AddLeaderHostedService<Job>();
            return builder.Build();
        });
        return Task.WhenAll(_hosts.Select(host => host.StartAsync()));
    }

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_hosts.Select(host => host.StopAsync()));
        Array.ForEach(_hosts, host => host.Dispose());
        _folder.Delete(recursive: true);
    }

    [Fact]
    public async Task The_data_source_of_a_leader_service_cannot_write_after_its_term()
    {
        Job job = await _started.Reader.ReadAsync().AsTask().WaitAsync(Waiting.Limit);
        await using DbConnection fenced = await job.Source.OpenConnectionAsync();
        await fenced.ExecuteAsync("CREATE TABLE t (a)");
        Assert.Equal(1, await fenced.ExecuteScalarAsync<int>("INSERT INTO t VALUES (1) RETURNING a"));
        await job.Engine.TransferLeadershipAsync();
        await _started.Reader.ReadAsync().AsTask().WaitAsync(Waiting.Limit);

        await Assert.ThrowsAsync<NoLeaderException>(() => fenced.ExecuteAsync("INSERT INTO t VALUES (2)"));
        await Assert.ThrowsAsync<NoLeaderException>(() => fenced.ExecuteScalarAsync("INSERT INTO t VALUES (3) RETURNING a"));
        await using DbConnection other = await _hosts[job.Engine.NodeId - 1].Services.GetRequiredKeyedService<DbDataSource>("db").OpenConnectionAsync();
        Assert.Equal("1,4", await other.ExecuteScalarAsync<string>("INSERT INTO t VALUES (4); SELECT group_concat(a) FROM t"));
    }

    private sealed class Job(Channel<Job> started, EmbeddedEngine engine, [FromKeyedServices("db")] DbDataSource source) : BackgroundService
    {
        public EmbeddedEngine Engine => engine;

        public DbDataSource Source => source;

        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            started.Writer.TryWrite(this);
            await Task.Delay(Timeout.Infinite, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}

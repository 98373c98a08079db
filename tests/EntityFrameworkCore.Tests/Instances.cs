using DEngine.Configuration;
using DEngine.Server.Tests;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace DEngine.EntityFrameworkCore.Tests;

/// <summary>The instances of an application in this process. Each has its own host, which is built but not started.</summary>
internal sealed class Instances : IAsyncDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("dengine-ef-");
    private readonly List<IServiceScope> _scopes = [];
    private readonly int[] _ports;

    public Instances(int count, Action<IServiceCollection> configure)
    {
        _ports = FreePorts.Take(count);
        Hosts = [.. Enumerable.Range(1, count).Select(node => Build(node, configure))];
    }

    public IHost[] Hosts { get; }

    public static async Task<Instances> StartAsync<TContext>(int count = 1, Action<DbContextOptionsBuilder>? configure = null)
        where TContext : DbContext
    {
        var instances = new Instances(count, services => services.AddDEngineDatabase("app").AddDbContext<TContext>(options =>
        {
            options.UseDEngine("app");
            configure?.Invoke(options);
        }));
        await instances.StartAsync();
        await instances.Open<TContext>().Database.EnsureCreatedAsync();
        return instances;
    }

    public Task StartAsync() => Task.WhenAll(Hosts.Select(host => host.StartAsync()));

    /// <summary>Returns what another program connects to the database with. Its timeouts allow for a busy machine.</summary>
    public string ConnectionString(string database = "app") =>
        $"{string.Join(',', _ports.Select(port => $"127.0.0.1:{port}"))},database={database},requestTimeout=60s,silenceTimeout=60s";

    public string PathOf(string name) => Path.Combine(_folder.FullName, name);

    /// <summary>Resolves a service in a new scope of an instance. Instances are numbered from 0.</summary>
    public T Open<T>(int instance = 0)
        where T : notnull
    {
        IServiceScope scope = Hosts[instance % Hosts.Length].Services.CreateScope();
        lock (_scopes) _scopes.Add(scope);
        return scope.ServiceProvider.GetRequiredService<T>();
    }

    public async ValueTask DisposeAsync()
    {
        _scopes.ForEach(scope => scope.Dispose());
        await Task.WhenAll(Hosts.Select(host => host.StopAsync()));
        Array.ForEach(Hosts, host => host.Dispose());
        _folder.Delete(recursive: true);
    }

    private IHost Build(int node, Action<IServiceCollection> configure)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings { EnvironmentName = Environments.Development });
        builder.ConfigureContainer(new DefaultServiceProviderFactory(new ServiceProviderOptions { ValidateScopes = true, ValidateOnBuild = true }));
        builder.Services.AddDEngine(options =>
        {
            options.Cluster = new()
            {
                NodeId = (uint)node,
                ListenAddress = $"127.0.0.1:{_ports[node - 1]}",
                InitialCluster = [.. _ports.Select((port, i) => new ClusterMember { Id = (uint)i + 1, Address = $"127.0.0.1:{port}" })],
                DbRootDir = _folder.FullName,
            };

            // The leader must stay elected on a busy machine.
            options.Election = new ElectionOptions { ElectionTimeoutMinMs = 3000, ElectionTimeoutMaxMs = 4000 };
        });
        builder.Services.AddSingleton(new EngineServices { RequestTimeout = Waiting.Limit });
        builder.Services.Configure<RemoteSqlOptions>("app", options => options.Access = RemoteSqlAccess.ReadWrite);
        configure(builder.Services);
        return builder.Build();
    }
}

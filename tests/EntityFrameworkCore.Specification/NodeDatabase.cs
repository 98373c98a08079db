using System.Data.Common;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace DEngine.EntityFrameworkCore.Specification;

/// <summary>A replicated database on its own temporary node.</summary>
internal sealed class NodeDatabase : IDatabaseUnderTest
{
    private const string Name = "specification";

    private readonly IHost _host;
    private readonly DbDataSource _source;

    public NodeDatabase()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = Environments.Development });
        builder.Services.AddDEngine(options => options.Temporary = true).AddDEngineDatabase(Name);
        _host = builder.Build();
        _host.Start();
        _source = _host.Services.GetRequiredKeyedService<DbDataSource>(Name);
    }

    public DbConnection CreateConnection() => _source.CreateConnection();

    public DbContextOptionsBuilder Configure(DbContextOptionsBuilder options, DbConnection? connection) =>
        connection is null ? options.UseDEngine(_source) : options.UseDEngine(connection);

    public void Dispose() => _host.Dispose();
}

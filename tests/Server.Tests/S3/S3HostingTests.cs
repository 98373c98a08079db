using DEngine.Server.Tests.Processes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace DEngine.Server.Tests.S3;

/// <summary>Tests the S3 package in an application that hosts a node with the .NET generic host.</summary>
[Collection(nameof(S3Server))]
public sealed class S3HostingTests(S3Server server)
{
    [S3Fact]
    public async Task A_hosted_node_writes_an_archive_that_the_application_can_read()
    {
        string location = server.LocationOf("hosted");
        using RealCluster files = new($"[backup]\nto = '{location}'\ninterval_secs = 1", nodes: 1);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        _ = builder.Services.AddDEngine($"{files.Configure(1)}.toml").AddDEngineS3();
        using IHost host = builder.Build();
        await host.StartAsync();
        await host.Services.GetRequiredService<EmbeddedEngine>().WaitReadyAsync().WaitAsync(Waiting.Limit);
        long revision = await host.Services.GetRequiredService<IKeyValueClient>().PutAsync("key", "value");

        using BackupArchive archive = new(location, new EngineServices().WithS3());
        await Waiting.UntilAsync(async () => (await archive.ListAsync()).Any(span => span.LastRevision >= revision));
        await host.StopAsync();
        using MemoryStream backup = new();
        Assert.Equal(revision, (await archive.SaveAsync(backup, new RestorePoint { Revision = revision })).Revision);
    }
}

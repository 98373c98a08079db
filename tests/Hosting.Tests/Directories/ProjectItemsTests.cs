using System.Diagnostics;
using System.Text.Json;
using DEngine.Configuration;
using DEngine.Hosting.Tests.Configuration;

namespace DEngine.Hosting.Tests.Directories;

/// <summary>The package's MSBuild targets hide a node's files from a project, and so from <c>dotnet watch</c> and <c>dotnet publish</c>.</summary>
public sealed class ProjectItemsTests
{
    [Fact]
    public async Task A_project_includes_its_own_files_and_none_that_a_node_writes()
    {
        using var place = new ConfigurationDirectory();
        await RunNodeAsync(place.PathOf("db"), 1, options => options.Backup.To = Directory.CreateDirectory(place.PathOf("archive")).FullName);
        await RunNodeAsync(place.PathOf("wwwroot/data"), 20,
            options => (options.Storage.Log, options.Storage.StateMachine) = (LogStorageKind.Faster, StateMachineKind.Faster));
        string[] own =
            ["db/1/Seed.cs", "db/Context.cs", "db/schema.sql", "db/snapshot-tests.json", "db/wal-notes.log", "keys/identity", "v2/Identity/User.cs"];
        foreach (string file in own) place.Write(file, "");

        // An embedded node writes no text log, but the servers of an Aspire app host do.
        place.Write("data/logs/1/d.log", "");
        place.Write("data/logs/1/d.log.1", "");
        string project = place.Write("App.csproj", $"""
            <Project Sdk="Microsoft.NET.Sdk.Web">
              <PropertyGroup><TargetFramework>net11.0</TargetFramework></PropertyGroup>
              <Import Project="{Path.Combine(AppContext.BaseDirectory, "DEngine.targets")}" />
            </Project>
            """);

        string dotnet = Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet";
        ProcessStartInfo start = new(dotnet, ["msbuild", project, "-getItem:Compile,Content,None"]) { RedirectStandardOutput = true };
        using Process msbuild = Process.Start(start)!;
        using JsonDocument result = JsonDocument.Parse(await msbuild.StandardOutput.ReadToEndAsync());
        IEnumerable<string> items = result.RootElement.GetProperty("Items").EnumerateObject().SelectMany(kind => kind.Value.EnumerateArray())
            .Select(item => item.GetProperty("Identity").GetString()!.Replace('\\', '/'));
        Assert.Equal(string.Join('\n', own), string.Join('\n', items.Order(StringComparer.Ordinal)));
    }

    private static async Task RunNodeAsync(string directory, uint id, Action<DEngineOptions> configure)
    {
        DEngineOptions options = new()
        {
            Cluster = { NodeId = id, ListenAddress = "127.0.0.1:0", InitialCluster = [new() { Id = id, Address = "127.0.0.1:0" }], DbRootDir = directory },
        };
        configure(options);
        await using EmbeddedEngine node = await EmbeddedEngine.StartAsync(options, new EngineServices { RequestTimeout = Waiting.Limit });
        await node.Client.PutAsync("key", new string('x', 100_000));
        await node.WriteSnapshotAsync(Stream.Null);
        if (options.Backup.To is { } archive)
            await Waiting.UntilAsync(() => Directory.EnumerateFiles(archive, "*.snap", SearchOption.AllDirectories).Any());
    }
}

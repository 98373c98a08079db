using DEngine.Protocol.Identity;

namespace DEngine.Server.Tests.Processes;

/// <summary>An application with a service, on a small volume that another file fills.</summary>
public sealed class ServiceOnFullDiskTests
{
    public const string Verb = "service-on-full-disk";

    [SmallDiskFact]
    public Task A_command_is_refused_for_the_disk_and_passes_when_there_is_room() => RunAsync(FeatureLevel.Newest, "The disk of node 1 is full");

    [SmallDiskFact]
    public Task The_disk_is_named_too_when_a_release_that_names_no_cause_leads() => RunAsync(FeatureLevel.Fourth, "The disk of the leader");

    /// <summary>The application. Its handler has handled every event, and old events have been dropped, when the disk fills.</summary>
    internal static async Task<int> ServeAsync(string volume, string level, string cause)
    {
        StoredEventOptions events = new StoredEventOptions { BytesMax = 16 << 10 }.AddHandler<Shop.Bought>("Mailer", (_, _, _) => Task.CompletedTask);
        var services = new EngineServices
        {
            StateMachines = { ["shop"] = () => new Shop() },
            Events = { ["shop"] = events },
            RequestTimeout = Waiting.Limit,
            KnownLevel = level == $"{FeatureLevel.Newest}" ? FeatureLevel.Newest : FeatureLevel.Fourth,
        };
        await using EmbeddedEngine engine = await EmbeddedEngine.StartInDirectoryAsync(Path.Combine(volume, "db"), services);
        await using DEngineClient client = DEngineClient.Connect($"{engine.Options.Cluster.ListenAddress},requestTimeout=60000");
        for (int i = 0; i < 20; i++)
        {
            await client.Service("shop").SendAsync(new Shop.Buy("tea", Paper: 2000));
            await Waiting.UntilAsync(async () => (await engine.GetStateMachineAsync("shop")).Handlers.Single().Pending == 0);
        }

        string filler = Path.Combine(volume, "filler");
        await File.WriteAllBytesAsync(filler, new byte[new DriveInfo(volume).AvailableFreeSpace - (2 << 20)]);
        await Waiting.UntilAsync(async () => await RefusalAsync(engine.Client.PutAsync("key", "value")) is not null);
        string?[] refusals =
        [
            await RefusalAsync(client.PutAsync("key", "value")),
            await RefusalAsync(engine.Service("shop").SendAsync(new Shop.Buy("jam"))),
            await RefusalAsync(client.Service("shop").SendAsync(new Shop.Buy("jam"))),
        ];
        Assert.All(refusals, refusal => Assert.StartsWith(cause, refusal, StringComparison.Ordinal));

        File.Delete(filler);
        await Waiting.UntilAsync(async () => await RefusalAsync(client.Service("shop").SendAsync(new Shop.Buy("jam"))) is null);
        Assert.Equal(1, await client.Service("shop").QueryAsync(new Shop.CountOf("jam")));
        return 0;
    }

    private static async Task<string?> RefusalAsync<T>(ValueTask<T> write) =>
        await Record.ExceptionAsync(write.AsTask) is { } error ? Assert.IsType<StorageFullException>(error).Message : null;

    private static async Task RunAsync(FeatureLevel level, string cause)
    {
        DirectoryInfo volume = Directory.CreateTempSubdirectory("dengine-service-");
        try
        {
            string[] around = new SmallDisk(volume.FullName, megabytes: 128).Around();
            string host = Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet";
            using RealNode application = RealNode.Run([.. around, host, typeof(ServiceOnFullDiskTests).Assembly.Location, Verb, volume.FullName, $"{level}", cause]);
            Assert.True(await application.WaitForExitAsync() == 0, application.Said);
        }
        finally
        {
            volume.Delete(recursive: true);
        }
    }
}

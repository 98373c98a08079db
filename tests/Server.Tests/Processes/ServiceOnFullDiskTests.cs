namespace DEngine.Server.Tests.Processes;

/// <summary>Runs an application with a replicated service on a small volume, and then fills the volume with an unrelated file.</summary>
public sealed class ServiceOnFullDiskTests
{
    public const string Verb = "service-on-full-disk";

    private const string FollowerDiskFullMessage = "The disk of node 2 is full";

    [SmallDiskFact]
    public Task A_command_is_rejected_on_a_full_disk_and_succeeds_when_space_is_freed() => RunAsync("The disk of node 1 is full");

    [SmallDiskFact]
    public Task A_shrinking_command_succeeds_when_only_the_followers_are_full() => RunAsync(FollowerDiskFullMessage);

    /// <summary>Runs the application. By the time the disk fills, its handler has handled every event, and old events have been dropped.</summary>
    internal static async Task<int> ServeAsync(string volume, string cause)
    {
        if (cause == FollowerDiskFullMessage) return await ServeWithFullFollowersAsync(volume);
        StoredEventOptions events = new StoredEventOptions { BytesMax = 16 << 10 }.AddHandler<Shop.Bought>("Mailer", (_, _, _) => Task.CompletedTask);
        var services = new EngineServices
        {
            StateMachines = { ["shop"] = () => new Shop() },
            Events = { ["shop"] = events },
            RequestTimeout = Waiting.Limit,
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

        // A put that is admitted before the node has measured the disk again waits for space, and is not rejected.
        await Waiting.UntilAsync(() => engine.Metrics.RejectsKeys);
        string?[] rejections =
        [
            await RejectionAsync(client.PutAsync("key", "value")),
            await RejectionAsync(engine.Service("shop").SendAsync(new Shop.Buy("jam"))),
            await RejectionAsync(client.Service("shop").SendAsync(new Shop.Buy("jam"))),
        ];
        Assert.All(rejections, rejection => Assert.StartsWith(cause, rejection, StringComparison.Ordinal));

        File.Delete(filler);
        await Waiting.UntilAsync(async () => await RejectionAsync(client.Service("shop").SendAsync(new Shop.Buy("jam"))) is null);
        Assert.Equal(1, await client.Service("shop").QueryAsync(new Shop.CountOf("jam")));
        return 0;
    }

    /// <summary>Nodes 2 and 3 share the volume, and node 1 leads from another one.</summary>
    private static async Task<int> ServeWithFullFollowersAsync(string volume)
    {
        var services = new EngineServices { StateMachines = { ["pile"] = () => new Pile() }, RequestTimeout = TimeSpan.FromSeconds(30) };
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(3, services, options =>
        {
            if (options.Cluster.NodeId != 1) options.Cluster.DbRootDir = Path.Combine(volume, "db");
        });
        await cluster[1].TransferLeadershipAsync(1);
        IServiceClient pile = cluster[1].Service("pile");
        await pile.SendAsync(new Pile.Add());

        await File.WriteAllBytesAsync(Path.Combine(volume, "filler"), new byte[new DriveInfo(volume).AvailableFreeSpace - (3 << 20)]);
        await Waiting.UntilAsync(() => cluster.Running.All(engine => engine.Metrics.RejectsKeys));
        Assert.StartsWith(FollowerDiskFullMessage, await RejectionAsync(pile.SendAsync(new Pile.Add())), StringComparison.Ordinal);
        Assert.Equal(0, await pile.SendAsync(new Pile.Clear()));
        return 0;
    }

    private static async Task<string?> RejectionAsync<T>(ValueTask<T> write) =>
        await Record.ExceptionAsync(write.AsTask) is { } error ? Assert.IsType<StorageFullException>(error).Message : null;

    private static async Task RunAsync(string cause)
    {
        DirectoryInfo volume = Directory.CreateTempSubdirectory("dengine-service-");
        try
        {
            string[] around = new SmallDisk(volume.FullName, megabytes: 128).Around();
            string host = Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet";
            using RealNode application =
                RealNode.Run([.. around, host, typeof(ServiceOnFullDiskTests).Assembly.Location, Verb, volume.FullName, cause]);
            Assert.True(await application.WaitForExitAsync() == 0, application.Output);
        }
        finally
        {
            volume.Delete(recursive: true);
        }
    }

    private sealed class Pile : ReplicatedService<int>
    {
        public Pile()
            : base(0)
        {
            AddCommand<Add, int>((height, _, _) => (height + 1, height + 1));
            AddCommand<Clear, int>((_, _, _) => (0, 0)).Shrinks();
        }

        public sealed record Add : ICommand<int>;

        public sealed record Clear : ICommand<int>;
    }
}

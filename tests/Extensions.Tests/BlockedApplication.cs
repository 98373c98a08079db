using System.Collections.Concurrent;
using DEngine.Configuration;
using DEngine.Core.StateMachine;
using Medallion.Threading;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace DEngine.Extensions.Tests;

/// <summary>An application whose thread pool is blocked. It writes a line when the test should act.</summary>
internal static class BlockedApplication
{
    private static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(10);

    public static int Run(string part, string connectionString)
    {
        Assert.True(ThreadPool.SetMinThreads(1, 1) && ThreadPool.SetMaxThreads(1, 1));
        if (part == nameof(Lead)) return Lead();
        if (part == nameof(Follow)) return Follow(connectionString);
        BlockPool();
        using DEngineClient client = DEngineClient.Connect(connectionString);
        Action<DEngineClient> run = part switch
        {
            nameof(Call) => Call,
            nameof(UseExtensions) => UseExtensions,
            _ => Hold,
        };
        run(client);
        return 0;
    }

    public static void Call(DEngineClient store)
    {
        byte[] large = new byte[1 << 20];
        Random.Shared.NextBytes(large);
        long first = Wait(store.PutAsync("a", "1"));
        Assert.True(Wait(store.CompareAndSwapAsync("a", "1", "2")).Succeeded);
        Assert.Equal("1", Wait(store.GetAtAsync("a", first))?.ValueText);
        Assert.Equal("2", Assert.Single(Wait(store.ScanAsync("a")).Entries).ValueText);
        Assert.Equal("2", Wait(store.CommitAsync(Txn.Do(Txn.Put("b", "3"), Txn.Get("a")))).Responses[1].Entry?.ValueText);
        Assert.Equal(2, Wait(store.GetJsonAsync<int>("a"))?.Value);
        Assert.True(Wait(store.DeleteAsync("a")).Succeeded);
        Assert.Null(Wait(store.GetAsync("a")));

        // Together these exceed what a socket accepts in one write.
        Task.WaitAll(Enumerable.Range(0, 8).Select(n => store.PutAsync(new byte[] { 1, (byte)n }, large).AsTask()).ToArray());
        Assert.Equal(large, Wait(store.GetAsync(new byte[] { 1, 7 }))?.Value.ToArray());

        long lease = Wait(store.GrantLeaseAsync(TimeSpan.FromHours(1))).Id;
        Assert.Equal((lease, lease), (Wait(store.RenewLeaseAsync(lease))?.Id, Wait(store.GetLeaseAsync(lease))?.Id));
        Assert.True(Wait(store.RevokeLeaseAsync(lease)));
        Assert.Throws<LeaseNotFoundException>(() => Wait(store.PutAsync("c", "4", new PutOptions { Lease = lease })));
        Assert.Throws<OperationCanceledException>(() => Wait(store.GetAsync("b", null, new CancellationToken(canceled: true))));
        Wait(store.CompactAsync(first));
        store.Auth.AddUserAsync("ada", "a-password").Wait();
        Assert.NotNull(store.Auth.GetUserAsync("ada").Result);
    }

    public static void UseExtensions(DEngineClient store)
    {
        ServiceProvider services = new ServiceCollection()
            .AddSingleton<IKeyValueClient>(store).AddDEngineCache().AddDataProtection().PersistKeysToDEngine().Services.BuildServiceProvider();
        IDistributedCache cache = services.GetRequiredService<IDistributedCache>();
        cache.SetString("page", "cached", new DistributedCacheEntryOptions { SlidingExpiration = TimeSpan.FromHours(1) });
        ConcurrentBag<string?> read = [];
        OnThreads(200, () => read.Add(cache.GetString("page")));
        Assert.Equal(Enumerable.Repeat("cached", 200), read);
        cache.Refresh("page");
        cache.Remove("page");
        Assert.Null(cache.Get("page"));

        IDataProtector protector = services.GetDataProtector("login");
        Assert.Equal("ada", protector.Unprotect(protector.Protect("ada")));

        Wait(store.PutAsync("config/colour", "red"));
        Assert.Equal("red", new ConfigurationBuilder().AddDEngine(store).Build()["colour"]);

        IDistributedLock busy = new DEngineLockProvider(store, timeToLive: TimeSpan.FromHours(1)).CreateLock("busy");
        using (busy.Acquire()) Assert.Null(busy.TryAcquire(TimeSpan.FromMilliseconds(100)));
        int holders = 0;
        OnThreads(3, () =>
        {
            using IDistributedSynchronizationHandle held = busy.Acquire();
            Assert.Equal(1, Interlocked.Increment(ref holders));
            cache.SetString("work", "done");
            Interlocked.Decrement(ref holders);
        });

        using IDistributedSynchronizationHandle deleted = busy.Acquire();
        Wait(store.DeleteRangeAsync(KeyRange.Prefix("locks/")));
        WaitForCallback(deleted.HandleLostToken);
    }

    public static void Hold(DEngineClient store)
    {
        KeyLock held = Wait(store.LockAsync("job", new KeyLockOptions { TimeToLive = TimeToLive }));
        Console.WriteLine(store.ConnectedNode);
        Console.ReadLine();
        WaitForClusterTime(store, TimeToLive * 1.5);
        Assert.False(held.Lost.IsCancellationRequested);
        Assert.NotNull(Wait(store.GetAsync(held.Key)));
        Console.WriteLine("kept");
        WaitForCallback(held.Lost);
    }

    /// <summary>A view and a registration begin while the pool still runs.</summary>
    public static int Follow(string connectionString)
    {
        using DEngineClient store = DEngineClient.Connect(connectionString);
        KeyView<string> view = store.OpenViewAsync("flags/", entry => entry.ValueText).AsTask().Result;
        KeyRegistration own = store.RegisterAsync("web/own", "here", TimeSpan.FromHours(1)).AsTask().Result;
        BlockPool();

        while (view.Error is null || own.Error is null) Thread.Sleep(200);
        Assert.All([view.Error, own.Error], error => Assert.Contains("thread pool", error.Message, StringComparison.Ordinal));
        return 0;
    }

    /// <summary>Checks that the blocked pool is logged, and that a leader service keeps running until its node's loop hangs.</summary>
    public static int Lead()
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory("dengine-blocked-");
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddDEngine<Stuck>(options => ConfigureSingleNode(options, directory.FullName)).AddLeaderHostedService<Service>();
        var warning = new PoolWarning();
        builder.Logging.AddProvider(warning);
        IHost host = builder.Build();
        host.Start();
        CancellationToken tenure = Service.Started.Task.Result;
        BlockPool();

        Assert.False(tenure.WaitHandle.WaitOne(TimeSpan.FromSeconds(6)));
        warning.Logged.Task.Wait();
        _ = host.Services.GetRequiredService<EmbeddedEngine>().StateMachine<Stuck>().ProposeAsync(1).AsTask();
        WaitForCallback(tenure);
        directory.Delete(recursive: true);
        return 0;
    }

    private static void ConfigureSingleNode(DEngineOptions options, string directory)
    {
        const string Address = "127.0.0.1:0";
        options.Cluster = new ClusterOptions
        {
            NodeId = 1,
            ListenAddress = Address,
            InitialCluster = [new DEngine.Configuration.ClusterMember { Id = 1, Address = Address }],
            DbRootDir = directory,
            LogDir = directory,
        };
        options.Election = new ElectionOptions { ElectionTimeoutMinMs = 2000, ElectionTimeoutMaxMs = 3000 };
    }

    private static void BlockPool()
    {
        var blocked = new TaskCompletionSource();
        ThreadPool.QueueUserWorkItem(_ =>
        {
            blocked.SetResult();
            Thread.Sleep(Timeout.Infinite);
        });
        blocked.Task.Wait();
    }

#pragma warning disable CA2012 // The tests block on a call deliberately.
    private static T Wait<T>(ValueTask<T> call) => call.GetAwaiter().GetResult();
#pragma warning restore CA2012

    private static void WaitForClusterTime(DEngineClient store, TimeSpan time)
    {
        Wait(store.PutAsync("hourglass", "", time));
        while (Wait(store.GetAsync("hourglass")) is not null) Thread.Sleep(200);
    }

    private static void WaitForCallback(CancellationToken token)
    {
        var called = new TaskCompletionSource();
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(token);
        linked.Token.Register(called.SetResult);
        called.Task.Wait(CancellationToken.None);
    }

    private static void OnThreads(int count, ThreadStart work)
    {
        List<Thread> threads = [.. Enumerable.Range(0, count).Select(_ => new Thread(work))];
        threads.ForEach(thread => thread.Start());
        threads.ForEach(thread => thread.Join());
    }

    private sealed class Stuck() : JsonStateMachine<int, int, int>(0)
    {
        protected override (int State, int Reply) Apply(int state, int command, ApplyContext context)
        {
            Thread.Sleep(Timeout.Infinite);
            return default;
        }
    }

    private sealed class PoolWarning : ILoggerProvider, ILogger
    {
        public TaskCompletionSource Logged { get; } = new();

        public ILogger CreateLogger(string categoryName) => this;

        public bool IsEnabled(LogLevel logLevel) => logLevel == LogLevel.Warning;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (formatter(state, exception).Contains("thread pool", StringComparison.Ordinal)) Logged.TrySetResult();
        }

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public void Dispose()
        {
        }
    }

    private sealed class Service : BackgroundService
    {
        public static TaskCompletionSource<CancellationToken> Started { get; } = new();

        protected override Task ExecuteAsync(CancellationToken stoppingToken)
        {
            Started.SetResult(stoppingToken);
            return Task.Delay(Timeout.Infinite, stoppingToken);
        }
    }
}

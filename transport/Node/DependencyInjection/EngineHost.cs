using System.Diagnostics.CodeAnalysis;
using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Core.StateMachine;
using DEngine.Threads;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace DEngine.DependencyInjection;

/// <summary>Starts the engine before the application's hosted services and stops it after them, in whatever order they were added.</summary>
/// <remarks>The container disposes a constructor's dependencies last, so a temporary node's directory outlives the engine.</remarks>
internal sealed class EngineHost(IServiceProvider provider, TemporaryNode temporary) : IHostedLifecycleService, IEmbeddedNode, IDisposable
{
    private readonly Lock _gate = new();
    private readonly TaskCompletionSource<EmbeddedEngine> _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private CancellationToken _startCancellation;
    private volatile Thread? _beginning;
    private Task? _handingOver;
    private CancellationTokenRegistration _onStopping;
    private bool _hasLifecycle;

    /// <exception cref="NotReadyException">The application has not started the engine yet.</exception>
    public EmbeddedEngine Engine => IsStarted
        ? _started.Task.Result
        : throw new NotReadyException("The engine has not been started: it starts with the application's hosted services.");

    public bool IsStarted => _started.Task.IsCompletedSuccessfully;

    private TimeSpan StopTimeout => provider.GetRequiredService<IOptions<LeaderServiceOptions>>().Value.StopTimeout;

    /// <summary>
    /// Starts the engine if necessary, and blocks until it has started. The host creates all hosted services before it starts any of them, and their
    /// constructors may inject the engine.
    /// </summary>
    /// <exception cref="InvalidOperationException">A dependency that the engine needs in order to start has injected the engine itself.</exception>
    public EmbeddedEngine StartNow()
    {
        if (_beginning == Thread.CurrentThread)
        {
            throw new InvalidOperationException(
                "EmbeddedEngine cannot be injected into a state machine, into the node's options, or into a service that they depend on, because they are "
                + "created while the engine starts. Inject it into a hosted service or an event handler instead.");
        }

        _ = provider.GetRequiredService<EngineStart>();
        return _started.Task.GetAwaiter().GetResult();
    }

    /// <summary>
    /// The factory of the singleton <see cref="EngineStart"/>. It begins the startup, and does all of the work that needs the container. The container runs it
    /// once, under its own locks, so a thread that holds those locks and waits for the engine never waits for a thread that needs them.
    /// </summary>
    public EngineStart Begin()
    {
        _beginning = Thread.CurrentThread;
        var factories = new FactoryThread();
        Task<EmbeddedEngine> starting = StartEngineAsync(factories);
        _ = starting.ContinueWith(_started.TrySetFromTask, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        factories.Serve(starting);
        _beginning = null;
        return new EngineStart();
    }

    /// <summary>Returns the factories of all state machines that the application has registered, without starting the node.</summary>
    public Dictionary<string, Func<IStateMachine>> StateMachines()
    {
        EngineServices given = provider.GetService<EngineServices>() ?? new EngineServices();
        var machines = new Dictionary<string, Func<IStateMachine>>(given.StateMachines);
        foreach (MachineRegistration registered in provider.GetServices<MachineRegistration>())
        {
            if (!machines.TryAdd(registered.Name, () => (IStateMachine)ActivatorUtilities.CreateInstance(provider, registered.Type)))
                throw new InvalidOperationException($"Two state machines are named \"{registered.Name}\".");
        }

        return machines;
    }

    public IHealthCheck CreateHealthCheck() => new EngineHealthCheck(this);

    public Task SuperviseAsync(LeaderRuns service, CancellationToken stoppingToken) => Engine.Parts.Handlers.PauseMessage is not null ? Task.CompletedTask
        : new LeaderService(Engine.Parts.Tenures, service.Type.Name, service.RunAsync, StopTimeout).RunAsync(stoppingToken);

    public Task StartingAsync(CancellationToken cancellationToken)
    {
        _hasLifecycle = true;
        return StartOnceAsync(cancellationToken);
    }

    /// <summary>
    /// Starts the engine if necessary, and arranges for leadership to be transferred as soon as the application begins to stop. That notification comes before
    /// the host calls any service, whereas the host first calls the services that were added after this one.
    /// </summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        await StartOnceAsync(cancellationToken).ConfigureAwait(false);
        if (provider.GetService<IHostApplicationLifetime>() is { } lifetime) _onStopping = lifetime.ApplicationStopping.Register(() => _ = HandOverOnceAsync());
    }

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Transfers leadership before the hosted services are stopped, because they may use up the host's shutdown timeout.</summary>
    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        if (IsStarted) await HandOverOnceAsync().WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public Task StopAsync(CancellationToken cancellationToken) => _hasLifecycle ? Task.CompletedTask : StoppedAsync(cancellationToken);

    /// <summary>
    /// Stops the engine. If the shutdown timeout expires, the engine continues to stop in the background, and <see cref="Dispose"/> waits for it.
    /// </summary>
    public async Task StoppedAsync(CancellationToken cancellationToken)
    {
        if (!IsStarted) return;
        await Engine.StopAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // A WebApplicationFactory waits until the host has stopped, but not for a disposal that the application's own thread has begun.
        if (Engine.Completion.IsCompleted) temporary.DeleteData();
    }

    public void Dispose()
    {
        _onStopping.Dispose();
        if (IsStarted) Engine.Dispose();
    }

    private Task HandOverOnceAsync()
    {
        lock (_gate) return _handingOver ??= HandOverAsync();
    }

    /// <summary>Stops the leader services and steps down. If no node takes over in time, the engine tries again when it stops.</summary>
    private async Task HandOverAsync()
    {
        await Engine.Parts.Tenures.Services.CloseAsync().ConfigureAwait(false);
        await Engine.Parts.Tenures.StepDownAsync(CancellationToken.None).ConfigureAwait(false);
    }

    /// <summary>Begins on a dedicated thread, so that the host can cancel the startup even if a state machine's constructor blocks.</summary>
    private async Task StartOnceAsync(CancellationToken cancellationToken)
    {
        if (IsStarted) return;
        _startCancellation = cancellationToken;
        Task beginning = DedicatedThread.RunAsync(() => provider.GetRequiredService<EngineStart>());
        Task first = await Task.WhenAny(beginning, _started.Task).ConfigureAwait(false);
        await first.ConfigureAwait(false);
        await _started.Task.ConfigureAwait(false);
    }

    /// <summary>
    /// Starts the engine. All services are resolved before the first await. Errors are stored in the task, where the container cannot wrap them in its own
    /// exception type.
    /// </summary>
    private async Task<EmbeddedEngine> StartEngineAsync(FactoryThread factories)
    {
        DEngineOptions options = provider.GetRequiredService<IOptions<DEngineOptions>>().Value;
        ConfigurationResult configuration = ConfigurationLoader.Check(options);
        if (provider.GetService<ConfigurationFileSource>() is { } file)
            configuration = configuration with { Notices = [.. file.Notices.Union(configuration.Notices)] };

        // A custom log storage may keep the real node's log anywhere.
        EngineServices services = options.Temporary ? Services() with { LogStorage = null } : Services();
        return await EmbeddedEngine.StartAsync(configuration, factories.Redirect(services), _startCancellation).ConfigureAwait(false);
    }

    private EngineServices Services()
    {
        EngineServices given = provider.GetService<EngineServices>() ?? new EngineServices();
        Dictionary<string, Func<IStateMachine>> machines = StateMachines();
        Dictionary<string, StoredEventOptions> events = given.Events.ToDictionary(named => named.Key, named => named.Value.Copy());
        foreach (EventRegistration registered in provider.GetServices<EventRegistration>())
        {
            _ = events.TryAdd(registered.Machine, new StoredEventOptions());
            registered.Configure(events[registered.Machine], provider);
        }

        Dictionary<string, CallHandlers> calls = given.Calls.ToDictionary(named => named.Key, named => named.Value.Copy());
        foreach (CallHandlerRegistration registered in provider.GetServices<CallHandlerRegistration>())
            calls[registered.Machine] = calls.GetValueOrDefault(registered.Machine, new()).With(registered.Bind(provider));

        given = given with
        {
            Calls = calls,
            HttpApi = given.HttpApi ?? provider.GetService<DEngine.Engine.HttpApiFactory>(),
            Events = events,
            HandlerStopTimeout = StopTimeout,
        };
        given = given with { OpenS3 = given.OpenS3 ?? provider.GetService<Func<string, DEngine.Storage.Archive.IArchive>>() };
        given = given with { ContentRoot = provider.GetService<IHostEnvironment>()?.ContentRootPath };
        return given with { LoggerFactory = given.LoggerFactory ?? provider.GetService<ILoggerFactory>(), StateMachines = machines };
    }
}

/// <summary>A singleton whose creation begins the engine's startup. See <see cref="EngineHost.Begin"/>.</summary>
internal sealed class EngineStart;

/// <summary>A state machine that the application has added.</summary>
internal sealed record MachineRegistration(
    string Name,
    [param: DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)]
    [property: DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)]
    Type Type);

/// <summary>A handler that the application has added for a service's external calls.</summary>
internal sealed record CallHandlerRegistration(string Machine, Func<IServiceProvider, DEngine.Calls.CallBinding> Bind);

/// <summary>A handler or an option that the application has added to the events of a state machine.</summary>
/// <param name="Machine">The name of the state machine.</param>
/// <param name="Configure">Configures the event options. It also receives the application's root service provider.</param>
internal sealed record EventRegistration(string Machine, Action<StoredEventOptions, IServiceProvider> Configure);

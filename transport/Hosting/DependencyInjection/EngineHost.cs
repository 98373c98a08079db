using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Core.StateMachine;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace DEngine.DependencyInjection;

/// <summary>Starts the engine before the application's hosted services and stops it after them, in whatever order they were added.</summary>
internal sealed class EngineHost(IServiceProvider provider) : IHostedLifecycleService, IDisposable
{
    private readonly Lock _gate = new();
    private Task<EmbeddedEngine>? _starting;
    private bool _hasLifecycle;

    /// <exception cref="NotReadyException">The application has not started it yet.</exception>
    public EmbeddedEngine Engine => IsStarted
        ? _starting!.Result
        : throw new NotReadyException("The engine has not been started: it starts with the application's hosted services.");

    public bool IsStarted => Volatile.Read(ref _starting) is { IsCompletedSuccessfully: true };

    /// <summary>The host makes all hosted services before it starts one, and a constructor may ask for the engine. Blocks.</summary>
    public EmbeddedEngine StartNow() => StartOnceAsync(CancellationToken.None).GetAwaiter().GetResult();

    public Task StartingAsync(CancellationToken cancellationToken)
    {
        _hasLifecycle = true;
        return StartOnceAsync(cancellationToken);
    }

    public Task StartAsync(CancellationToken cancellationToken) => StartOnceAsync(cancellationToken);

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>First of all: other services may use up the host's shutdown timeout.</summary>
    public Task StoppingAsync(CancellationToken cancellationToken) => IsStarted ? Engine.StepDownAsync(cancellationToken) : Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => _hasLifecycle ? Task.CompletedTask : StoppedAsync(cancellationToken);

    /// <summary>If no time is left, the stop goes on, and <see cref="Dispose"/> waits for it.</summary>
    public async Task StoppedAsync(CancellationToken cancellationToken)
    {
        if (IsStarted) await Engine.StopAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public void Dispose()
    {
        if (IsStarted) Engine.Dispose();
    }

    private Task<EmbeddedEngine> StartOnceAsync(CancellationToken cancellationToken)
    {
        lock (_gate)
        {
            if (_starting is not null) return _starting;
            ConfigurationResult configuration = ConfigurationLoader.Check(provider.GetRequiredService<IOptions<DEngineOptions>>().Value);
            if (provider.GetService<ConfigurationFileSource>() is { } file)
                configuration = configuration with { Notices = [.. file.Notices.Union(configuration.Notices)] };
            return _starting = EmbeddedEngine.StartAsync(configuration, Services(), cancellationToken);
        }
    }

    private EngineServices Services()
    {
        EngineServices given = provider.GetService<EngineServices>() ?? new EngineServices();
        var machines = new Dictionary<string, Func<IStateMachine>>(given.StateMachines);
        foreach (MachineRegistration registered in provider.GetServices<MachineRegistration>())
        {
            if (!machines.TryAdd(registered.Name, () => (IStateMachine)ActivatorUtilities.CreateInstance(provider, registered.Type)))
                throw new InvalidOperationException($"Two state machines are named \"{registered.Name}\".");
        }

        given = given with { HttpApi = given.HttpApi ?? provider.GetService<DEngine.Engine.HttpApiFactory>() };
        return given with { LoggerFactory = given.LoggerFactory ?? provider.GetService<ILoggerFactory>(), StateMachines = machines };
    }
}

/// <summary>A state machine that the application has added.</summary>
internal sealed record MachineRegistration(string Name, Type Type);

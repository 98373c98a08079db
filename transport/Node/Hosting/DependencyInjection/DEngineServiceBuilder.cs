using System.Diagnostics.CodeAnalysis;
using DEngine;
using DEngine.Calls;
using DEngine.DependencyInjection;
using DEngine.Events;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds to a service of <see cref="DEngineServiceCollectionExtensions.AddDEngineService"/>. See docs/guides/services.md.</summary>
public sealed class DEngineServiceBuilder
{
    internal DEngineServiceBuilder(IServiceCollection services, string name) => (Services, Name) = (services, name);

    /// <summary>The application's.</summary>
    public IServiceCollection Services { get; }

    /// <summary>Of the service.</summary>
    public string Name { get; }

    /// <summary>
    /// Adds a handler for one type of event. Each event has a scope of its own, in which the handler is created unless the application has registered it
    /// otherwise. The clients that it injects are fenced, and it has <see cref="LeaderServiceOptions.StopTimeout"/> to end, like a leader service.
    /// </summary>
    /// <param name="name">The log keeps the handler's position under it: 1 to 64 letters, digits, '_', '-' and '.'. Null: the name of its class.</param>
    public DEngineServiceBuilder AddEventHandler<TEvent, [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(string? name = null)
        where TEvent : IEvent
        where THandler : class, IEventHandler<TEvent>
    {
        AddScoped<THandler>();
        Services.AddSingleton(new EventRegistration(Name, (events, root) => events.Add(new HandlerRegistration<TEvent>(name ?? typeof(THandler).Name, CallIn(root)))));
        return this;

        static HandlerCall<TEvent> CallIn(IServiceProvider root) => async (happened, context, term, cancellationToken) =>
        {
            AsyncServiceScope scope = LeaderRuns.CreateScope(root, new Fence(term));
            await using (scope.ConfigureAwait(false))
                await scope.ServiceProvider.GetRequiredService<THandler>().HandleAsync(happened, context, cancellationToken).ConfigureAwait(false);
        };
    }

    /// <summary>
    /// Adds the handler for one type of call to the outside world: see docs/guides/calls.md. Each attempt has a scope of its own, as each event has for an event
    /// handler.
    /// </summary>
    /// <param name="concurrency">See <see cref="CallHandlerOptions.Concurrency"/>.</param>
    public DEngineServiceBuilder AddCallHandler<TRequest, [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        int concurrency = CallHandlerOptions.DefaultConcurrency)
        where THandler : class, ICallHandler<TRequest> => AddCallHandler<TRequest, THandler>(new CallHandlerOptions { Concurrency = concurrency });

    /// <summary>The same with pauses and a timeout of your own.</summary>
    /// <param name="options">How the calls are made.</param>
    public DEngineServiceBuilder AddCallHandler<TRequest, [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(CallHandlerOptions options)
        where THandler : class, ICallHandler<TRequest>
    {
        ArgumentNullException.ThrowIfNull(options);
        AddScoped<THandler>();
        Services.AddSingleton(new CallHandlerRegistration(Name, root => new CallBinding(typeof(TRequest), options, async (request, attempt, term, cancellationToken) =>
        {
            AsyncServiceScope scope = LeaderRuns.CreateScope(root, new Fence(term));
            await using (scope.ConfigureAwait(false))
                return await scope.ServiceProvider.GetRequiredService<THandler>().CallUntypedAsync((TRequest)request, attempt, cancellationToken).ConfigureAwait(false);
        })));
        return this;
    }

    /// <summary>Changes how the service's events are kept, such as their bound: <c>events => events.BytesMax = 64 &lt;&lt; 20</c>.</summary>
    /// <param name="configure">Runs when the engine starts.</param>
    public DEngineServiceBuilder ConfigureEvents(Action<StoredEventOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        Services.AddSingleton(new EventRegistration(Name, (events, _) => configure(events)));
        return this;
    }

    private void AddScoped<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>()
        where THandler : class
    {
        Services.TryAddScoped<THandler>();
        Services.TryAddScoped(_ => new Leadership());
        Services.TryAddSingleton(provider => new ServiceFences(provider));
    }
}

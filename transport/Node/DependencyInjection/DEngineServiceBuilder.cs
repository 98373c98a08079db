using System.Diagnostics.CodeAnalysis;
using DEngine;
using DEngine.Calls;
using DEngine.DependencyInjection;
using DEngine.Events;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>
/// Configures the handlers and stored events of a service that was added with <see cref="DEngineServiceCollectionExtensions.AddDEngineService"/>. See
/// docs/guides/services.md.
/// </summary>
public sealed class DEngineServiceBuilder
{
    internal DEngineServiceBuilder(IServiceCollection services, string name) => (Services, Name) = (services, name);

    /// <summary>Gets the application's service collection.</summary>
    public IServiceCollection Services { get; }

    /// <summary>Gets the name of the replicated service.</summary>
    public string Name { get; }

    /// <summary>
    /// Adds a handler for one type of event. Each event is handled in its own dependency injection scope, and the handler is scoped unless the application has
    /// registered it with another lifetime. The handler runs on the leader, and the clients injected into it are fenced: their writes are rejected once its
    /// node has lost leadership. After its cancellation token is canceled, the handler has <see cref="LeaderServiceOptions.StopTimeout"/> to stop.
    /// </summary>
    /// <param name="name">
    /// The name under which the log stores the handler's position: 1 to 64 letters, digits, '_', '-' and '.'. If it is null, the handler's class name is used.
    /// </param>
    public DEngineServiceBuilder AddEventHandler<TEvent, [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        string? name = null)
        where TEvent : IEvent
        where THandler : class, IEventHandler<TEvent>
    {
        AddScoped<THandler>();
        Services.AddSingleton(
            new EventRegistration(Name, (events, root) => events.Add(new HandlerRegistration<TEvent>(name ?? typeof(THandler).Name, CallIn(root)))));
        return this;

        static HandlerCall<TEvent> CallIn(IServiceProvider root) => async (happened, context, fence, cancellationToken) =>
        {
            AsyncServiceScope scope = LeaderRuns.CreateScope(root, fence);
            await using (scope.ConfigureAwait(false))
                await scope.ServiceProvider.GetRequiredService<THandler>().HandleAsync(happened, context, cancellationToken).ConfigureAwait(false);
        };
    }

    /// <summary>
    /// Adds the handler for one type of external call (the service's request to another system). Each attempt runs in its own dependency injection scope. See
    /// docs/guides/calls.md.
    /// </summary>
    /// <param name="concurrency">The maximum number of concurrent attempts. The default is 16. See <see cref="CallHandlerOptions.Concurrency"/>.</param>
    public DEngineServiceBuilder AddCallHandler<TRequest, [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        int concurrency = CallHandlerOptions.DefaultConcurrency)
        where THandler : class, ICallHandler<TRequest> => AddCallHandler<TRequest, THandler>(new CallHandlerOptions { Concurrency = concurrency });

    /// <summary>
    /// Adds the handler for one type of external call (the service's request to another system), with custom concurrency, retry delays and timeout. Each
    /// attempt runs in its own dependency injection scope. See docs/guides/calls.md.
    /// </summary>
    /// <param name="options">The options that control how the external calls are made.</param>
    public DEngineServiceBuilder AddCallHandler<TRequest, [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        CallHandlerOptions options)
        where THandler : class, ICallHandler<TRequest>
    {
        ArgumentNullException.ThrowIfNull(options);
        AddScoped<THandler>();
        Services.AddSingleton(new CallHandlerRegistration(Name,
            root => new CallBinding(typeof(TRequest), options, async (request, attempt, fence, cancellationToken) =>
        {
            AsyncServiceScope scope = LeaderRuns.CreateScope(root, fence);
            await using (scope.ConfigureAwait(false))
                return await scope.ServiceProvider.GetRequiredService<THandler>()
                    .CallUntypedAsync((TRequest)request, attempt, cancellationToken).ConfigureAwait(false);
        })));
        return this;
    }

    /// <summary>Configures how the service's events are stored, for example their size limit: <c>events => events.BytesMax = 64 &lt;&lt; 20</c>.</summary>
    /// <param name="configure">Configures the options when the node starts.</param>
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

using Microsoft.Extensions.DependencyInjection;

namespace DEngine.DependencyInjection;

/// <summary>The fence under which a leader service writes.</summary>
/// <param name="Number">The term of an embedded node, or the fencing token of <paramref name="Election"/>.</param>
/// <param name="Election">The election that was won, or null if the node is embedded.</param>
internal sealed record Fence(long Number, KeyLeadership? Election = null)
{
    /// <summary>The fencing token that the service passes to other systems.</summary>
    public long Token { get; init; } = Number;
}

/// <summary>
/// Decides which injected clients are fenced, which means that they can write only while this instance is the leader. A client is fenced if a leader
/// service resolves it, in its own scope or in one that it creates. A singleton outlives the term, so it is never fenced, whoever resolves it first.
/// </summary>
/// <param name="root">The root provider, which singletons receive.</param>
internal sealed class ServiceFences(IServiceProvider root)
{
    private readonly AsyncLocal<Func<Fence>?> _current = new();

    /// <summary>
    /// Identifies the root scope in a container such as Autofac, which passes a new provider to each factory: a scoped service is the same object only within
    /// one scope. Null in the built-in container, whose providers can be compared, and which may forbid scoped services in its root.
    /// </summary>
    private readonly Leadership? _rootScopeMarker = root.GetService<IServiceProvider>() == root ? null : root.GetService<Leadership>();

    /// <summary>
    /// Marks the calling async flow as a leader service. Tasks and timers that the service starts keep the fence after it has ended, which is when they need it
    /// most.
    /// </summary>
    public void Enter(Fence fence) => _current.Value = () => fence;

    /// <summary>Returns the fence for a client that <paramref name="provider"/> resolves now, or null if the client is not fenced.</summary>
    public Fence? For(IServiceProvider provider) => _current.Value is { } current && !IsRoot(provider) ? current() : null;

    /// <summary>Returns whether the application's client gets a fence, even if it is wrapped in a decorator.</summary>
    public bool IsClientFenced(Fence fence)
    {
        bool isAskedFor = false;
        _current.Value = () =>
        {
            isAskedFor = true;
            return fence;
        };
        using IServiceScope scope = root.CreateScope();
        _ = scope.ServiceProvider.GetService<IKeyValueClient>();
        _current.Value = null;
        return isAskedFor;
    }

    private bool IsRoot(IServiceProvider provider) =>
        provider == root || (_rootScopeMarker is not null && provider.GetService<Leadership>() == _rootScopeMarker);
}

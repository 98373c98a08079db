using Microsoft.Extensions.DependencyInjection;

namespace DEngine.DependencyInjection;

/// <summary>What a leader's service may write under.</summary>
/// <param name="Number">Its fencing number: the term of an embedded node, or that of <paramref name="Election"/>.</param>
/// <param name="Election">Null: the node is embedded.</param>
internal sealed record Fence(long Number, KeyLeadership? Election = null);

/// <summary>
/// Decides which injected clients are fenced: those that a leader's service resolves while it runs, in its own scope or in one that it creates. A singleton
/// outlives the term, so it gets no fence, whoever asks for it first.
/// </summary>
/// <param name="root">The provider that singletons are given.</param>
internal sealed class ServiceFences(IServiceProvider root)
{
    private readonly AsyncLocal<Run?> _current = new();

    /// <summary>The calling flow is a leader's service, until the result is disposed of.</summary>
    public IDisposable Enter(Fence fence) => _current.Value = new Run(fence);

    /// <summary>The fence for a client that <paramref name="provider"/> resolves now; null: none.</summary>
    public Fence? For(IServiceProvider provider) => provider != root && _current.Value is { HasEnded: false } run ? run.Use() : null;

    /// <summary>Whether the application's client gets a fence, also from behind a decorator.</summary>
    public bool Reaches(Fence fence)
    {
        using var probe = new Run(fence);
        _current.Value = probe;
        using IServiceScope scope = root.CreateScope();
        _ = scope.ServiceProvider.GetService<IKeyValueClient>();
        return probe.IsUsed;
    }

    /// <summary>A timer or task that the service happened to start carries its flow for good, so a run has to be ended for all of them.</summary>
    private sealed class Run(Fence fence) : IDisposable
    {
        private volatile bool _hasEnded;

        public bool HasEnded => _hasEnded;

        public bool IsUsed { get; private set; }

        public Fence Use()
        {
            IsUsed = true;
            return fence;
        }

        public void Dispose() => _hasEnded = true;
    }
}

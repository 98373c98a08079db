namespace DEngine.DependencyInjection;

/// <summary>
/// Decides which injected clients are fenced: those that a leader's service resolves while it runs, in its own scope or in one that it creates. A singleton
/// outlives the term, so it gets no fence, whoever asks for it first.
/// </summary>
/// <param name="root">The provider that singletons are given.</param>
internal sealed class ServiceFences(IServiceProvider root)
{
    private readonly AsyncLocal<Run?> _current = new();

    /// <summary>The calling flow is a service of <paramref name="term"/>, until the result is disposed of.</summary>
    public IDisposable Enter(long term) => _current.Value = new Run(term);

    /// <summary>The term for a client that <paramref name="provider"/> resolves now; 0: no fence.</summary>
    public long TermFor(IServiceProvider provider) => provider != root && _current.Value is { HasEnded: false } run ? run.Term : 0;

    /// <summary>A timer or task that the service happened to start carries its flow for good, so a run has to be ended for all of them.</summary>
    private sealed class Run(long term) : IDisposable
    {
        private volatile bool _hasEnded;

        public long Term => term;

        public bool HasEnded => _hasEnded;

        public void Dispose() => _hasEnded = true;
    }
}

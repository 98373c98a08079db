namespace DEngine.Server.CommandLine.Reverts;

/// <summary>Finds the keys that do not stay reverted, because a program that watches them changes them again.</summary>
internal static class RevertCheck
{
    public const string KubernetesWarning =
        "these keys are Kubernetes objects. Stop every kube-controller-manager and your operators first, and restart them when the revert is done: "
        + "the garbage collector deletes objects that are restored before their owners";

    /// <summary>The maximum number of times that the keys are read, so that a writer that never stops cannot keep the command running forever.</summary>
    private const int ReadingsMax = 5;

    public static bool HasKubernetesKeys(RevertPlan plan) =>
        plan.ReadChanges().Any(static change => change.Action != RevertAction.Leased && change.Key.Span.StartsWith("/registry/"u8));

    /// <summary>
    /// Returns how long to wait before reading the keys again. A watcher reacts immediately, but the Kubernetes garbage collector processes a queue at a
    /// limited rate, and looks up each owner first.
    /// </summary>
    public static TimeSpan DefaultPause(bool hasKubernetesKeys) => TimeSpan.FromSeconds(hasKubernetesKeys ? 10 : 1);

    /// <summary>
    /// Returns the reverted keys that have changed again. It reads them after each pause, until a read finds no more such keys than the previous one.
    /// </summary>
    public static async Task<List<ReadOnlyMemory<byte>>> FindUndoneAsync(RevertPlan plan, TimeSpan pause, CancellationToken cancellationToken)
    {
        List<ReadOnlyMemory<byte>> undone = [];
        for (int readings = 0, before = -1; readings < ReadingsMax && undone.Count > before && undone.Count < plan.Progress.Reverted; readings++)
        {
            before = undone.Count;
            await Task.Delay(pause, cancellationToken).ConfigureAwait(false);
            undone = await plan.ReadUndoneAsync(cancellationToken).Select(static change => change.Key).ToListAsync(cancellationToken).ConfigureAwait(false);
        }

        return undone;
    }
}

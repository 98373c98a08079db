namespace DEngine.Server.CommandLine.Reverts;

/// <summary>Finds the keys that do not stay reverted, because a program that watches them changes them again.</summary>
internal static class RevertCheck
{
    public const string KubernetesWarning =
        "these keys are Kubernetes objects. Stop every kube-controller-manager and your operators first, and restart them when the revert is done: "
        + "the garbage collector deletes objects that are restored before their owners";

    /// <summary>A writer that never rests must not keep the command from ending.</summary>
    private const int ReadingsMax = 5;

    public static bool IsOfKubernetes(RevertPlan plan) =>
        plan.ReadChanges().Any(static change => change.Action != RevertAction.Leased && change.Key.Span.StartsWith("/registry/"u8));

    /// <summary>A watcher reacts at once. Kubernetes' collector works off a queue at a limited rate, and first looks each owner up.</summary>
    public static TimeSpan DefaultPause(bool isOfKubernetes) => TimeSpan.FromSeconds(isOfKubernetes ? 10 : 1);

    /// <summary>Reads after each pause, until a reading finds no more keys than the one before.</summary>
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

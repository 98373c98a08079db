namespace DEngine.Server.Tests.Kubernetes.Support;

internal static class Eventually
{
    /// <param name="isSo">The condition.</param>
    /// <param name="evidence">Builds the failure message if the condition never holds.</param>
    public static Task HoldsAsync(Func<Task<bool>> isSo, Func<string> evidence) => Waiting.UntilAsync(isSo, evidence, limit: 2 * Waiting.Limit);

    public static Task HoldsAsync(Func<bool> isSo, Func<string> evidence) => HoldsAsync(() => Task.FromResult(isSo()), evidence);
}

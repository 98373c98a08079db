using System.Diagnostics;

namespace DEngine.Engine;

/// <summary>The spans of requests that go through the loop; docs/embedding.md lists them. Without a listener they cost nothing.</summary>
internal static class EngineActivities
{
    private static readonly ActivitySource Source = new("DEngine");

    /// <summary>It counts as failed until <see cref="End"/> says otherwise, so no way out by an exception is missed.</summary>
    public static Activity? Start(string name) => Source.StartActivity(name)?.SetStatus(ActivityStatusCode.Error);

    public static void End<TOutcome>(Activity? activity, TOutcome outcome, TOutcome success)
        where TOutcome : struct, Enum =>
        activity?.SetTag("dengine.outcome", outcome.ToString()).SetStatus(outcome.Equals(success) ? ActivityStatusCode.Unset : ActivityStatusCode.Error);
}

using DEngine.Server.CommandLine.Kubernetes;

namespace DEngine.Server.Tests.Kubernetes.Chart;

public sealed class RolloutStepTests
{
    /// <summary>A letter is a pod, and a capital is outdated: Follower, Leader, Not ready, Silent while Kubernetes takes it for ready, Idle, or Gone.</summary>
    [Theory]
    [InlineData("lff", 3, "Finish")]
    [InlineData("LFF", 3, "Evict 2")]
    [InlineData("Lff", 3, "Evict 1")]
    [InlineData("LFg", 3, "Wait")]
    [InlineData("LFn", 3, "Wait")]
    [InlineData("LFs", 3, "Wait")]
    [InlineData("LFi", 3, "Wait")]
    [InlineData("lfn", 3, "Wait")]
    [InlineData("LFS", 3, "Evict 3")]
    [InlineData("LNS", 3, "Wait")]
    [InlineData("NIN", 3, "Delete 2")]
    [InlineData("LFf", 2, "Wait")]
    [InlineData("LFF", 4, "Wait")]
    [InlineData("LFF", 5, "Wait")]
    [InlineData("LFFff", 4, "Evict 2")]
    public void A_running_node_is_stopped_only_while_all_others_serve_and_are_a_majority(string pods, int voters, string expected)
    {
        var step = RolloutStep.Choose([.. pods.Select(PodOf)]);

        Assert.Equal(expected, $"{step.Action} {step.Pod?.Name}".Trim());

        Pod PodOf(char letter, int place)
        {
            char kind = char.ToUpperInvariant(letter);
            PodPhase phase = kind switch { 'G' => PodPhase.Leaving, 'I' => PodPhase.Idle, 'N' => PodPhase.Running, _ => PodPhase.Ready };
            return new Pod($"{place + 1}", phase, IsOutdated: letter == kind) { Node = kind is 'F' or 'L' ? new ReadyNode(voters, IsLeader: kind == 'L') : null };
        }
    }
}

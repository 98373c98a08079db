using DEngine.Server.CommandLine.Kubernetes;

namespace DEngine.Server.Tests.Kubernetes.Chart;

public sealed class RolloutStepTests
{
    /// <summary>
    /// Each letter is a pod, in upper case if it is outdated: Follower, Leader, Not ready, Silent (but ready according to Kubernetes), Idle, or Gone.
    /// </summary>
    [Theory]
    [InlineData("lff", 3, "Finish")]
    [InlineData("lff", 5, "Wait")]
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
    [InlineData("LFFNN", 5, "Delete 4")]
    [InlineData("LFFFNSN", 7, "Delete 5")]
    [InlineData("LFFnN", 5, "Wait")]
    [InlineData("LFFNN", 4, "Wait")]
    [InlineData("LFNNN", 5, "Wait")]
    [InlineData("NNN", 3, "Wait")]
    public void A_running_node_is_stopped_only_while_a_majority_serves_without_it(string pods, int voters, string expected) =>
        Assert.Equal(expected, Choose(new PodHistory(TimeSpan.Zero), pods, voters));

    [Theory]
    [InlineData("LiF", "IiF")]
    [InlineData("LiF", "IiN")]
    [InlineData("LnF", "InN")]
    [InlineData("LiFFF", "LiIFF")]
    public void A_pod_that_restarts_does_not_get_a_template_that_has_failed(string before, string restarting)
    {
        PodHistory history = new(TimeSpan.Zero);

        Assert.Equal("Wait", Choose(history, before, before.Length));
        Assert.Equal("Wait", Choose(history, restarting, before.Length));
    }

    [Fact]
    public void Pods_that_have_never_run_get_the_new_template_although_none_is_ready() =>
        Assert.Equal("Delete 2", Choose(new PodHistory(TimeSpan.Zero), "nII", 3));

    [Fact]
    public void A_ready_pod_is_stopped_only_when_the_others_have_settled()
    {
        PodHistory history = new(TimeSpan.FromSeconds(35));

        Assert.Equal("Wait", Choose(history, "LfF", 3, second: 0));
        Assert.Equal("Evict 3", Choose(history, "LfF", 3, second: 35));
        Assert.Equal("Wait", Choose(history, "Lfg", 3, second: 36));
        Assert.Equal("Wait", Choose(history, "Lff", 3, second: 40));
        Assert.Equal("Wait", Choose(history, "Lff", 3, second: 74));
        Assert.Equal("Evict 1", Choose(history, "Lff", 3, second: 75));
        Assert.Equal("Wait", Choose(history, "glf", 3, second: 76));
        Assert.Equal("Finish", Choose(history, "flf", 3, second: 80));
    }

    private static string Choose(PodHistory history, string pods, int voters, int second = 0)
    {
        var step = RolloutStep.Choose([.. pods.Select(PodOf).Select(pod => history.Observe(pod, TimeSpan.FromSeconds(second)))]);
        return $"{step.Action} {step.Pod?.Name}".Trim();

        Pod PodOf(char letter, int place)
        {
            char kind = char.ToUpperInvariant(letter);
            PodPhase phase = kind switch { 'G' => PodPhase.Leaving, 'I' => PodPhase.Idle, 'N' => PodPhase.Running, _ => PodPhase.Ready };
            return new Pod($"{place + 1}", phase, IsOutdated: letter == kind)
            {
                Node = kind is 'F' or 'L' ? new ReadyNode(voters, IsLeader: kind == 'L') : null,
            };
        }
    }
}

using DEngine.Core.Raft;

namespace DEngine.Core.Tests.Raft;

public sealed class OptionsTests
{
    public static IEnumerable<object[]> OutOfRange => new TheoryData<string, RaftOptions>
    {
        { "ElectionTimeoutMin", new RaftOptions { ElectionTimeoutMin = TimeSpan.Zero } },
        { "ElectionTimeoutMax", new RaftOptions { ElectionTimeoutMax = TimeSpan.FromMilliseconds(1000) } },
        { "HeartbeatInterval", new RaftOptions { HeartbeatInterval = TimeSpan.Zero } },
        { "HeartbeatInterval", new RaftOptions { HeartbeatInterval = TimeSpan.FromMilliseconds(500) } },
        { "LeaseDuration", new RaftOptions { LeaseDuration = TimeSpan.FromMilliseconds(1000) } },
        { "LeaseDuration", new RaftOptions { LeaseDuration = TimeSpan.FromMilliseconds(905) } },
        { "AppendEntriesMax", new RaftOptions { AppendEntriesMax = 0 } },
        { "AppendBytesMax", new RaftOptions { AppendBytesMax = 0 } },
        { "InflightMessagesMax", new RaftOptions { InflightMessagesMax = 0 } },
        { "InflightBytesMax", new RaftOptions { InflightBytesMax = 0 } },
        { "LeaseDuration", new RaftOptions { LeaseDuration = new RaftOptions().LeaseDurationMax } },
        { "StaleLearnerTimeout", new RaftOptions { StaleLearnerTimeout = TimeSpan.Zero } },
        { "LearnerLagMax", new RaftOptions { LearnerLagMax = -1 } },
    };

    /// <summary>BUGS E15, R10.</summary>
    [Theory]
    [MemberData(nameof(OutOfRange))]
    internal void An_option_out_of_range_is_named(string option, RaftOptions options) =>
        Assert.Equal(option, Assert.Throws<ArgumentException>(options.Validate).ParamName);

    [Fact]
    public void The_first_of_several_options_out_of_range_is_named()
    {
        (string Option, Func<RaftOptions, RaftOptions> Spoil)[] lastToFirst =
        [
            ("LearnerLagMax", options => options with { LearnerLagMax = -1 }),
            ("StaleLearnerTimeout", options => options with { StaleLearnerTimeout = TimeSpan.Zero }),
            ("InflightBytesMax", options => options with { InflightBytesMax = 0 }),
            ("InflightMessagesMax", options => options with { InflightMessagesMax = 0 }),
            ("AppendBytesMax", options => options with { AppendBytesMax = 0 }),
            ("AppendEntriesMax", options => options with { AppendEntriesMax = 0 }),
            ("LeaseDuration", options => options with { LeaseDuration = TimeSpan.FromHours(1) }),
            ("HeartbeatInterval", options => options with { HeartbeatInterval = TimeSpan.FromHours(1) }),
            ("HeartbeatInterval", options => options with { HeartbeatInterval = TimeSpan.Zero }),
            ("ElectionTimeoutMax", options => options with { ElectionTimeoutMax = TimeSpan.Zero }),
            ("ElectionTimeoutMin", options => options with { ElectionTimeoutMin = TimeSpan.Zero }),
        ];
        var spoiled = new RaftOptions();
        foreach ((string option, Func<RaftOptions, RaftOptions> spoil) in lastToFirst)
        {
            spoiled = spoil(spoiled);
            Assert.Equal(option, Assert.Throws<ArgumentException>(spoiled.Validate).ParamName);
        }
    }

    [Fact]
    public void The_defaults_and_the_boundary_values_are_allowed()
    {
        new RaftOptions().Validate();
        new RaftOptions
        {
            HeartbeatInterval = TimeSpan.FromMilliseconds(499),
            LeaseDuration = TimeSpan.FromMilliseconds(904),
            ElectionTimeoutMax = TimeSpan.FromMilliseconds(1001),
            AppendEntriesMax = 1,
            AppendBytesMax = 1,
            InflightMessagesMax = 1,
            InflightBytesMax = 1,
            LearnerLagMax = 0,
        }.Validate();
    }
}

using DEngine.Core.Raft;
using DEngine.Simulation.Plans;

namespace DEngine.Simulation.Scenarios.Language;

/// <summary>Parses the settings of a scenario, and rejects inconsistent combinations.</summary>
internal sealed class SettingsParser
{
    private readonly List<(PlanSetting Setting, string Value, Words Line)> _given = [];

    public RunPlan Plan { get; private set; } = PlainPlan.Create();

    /// <summary>Parses one or more comma-separated settings.</summary>
    public void Read(Words words)
    {
        while (!words.AtEnd)
        {
            string name = words.Next("a setting");
            PlanSetting setting = PlanSetting.Find(name)
                ?? throw words.SyntaxError($"'{name}' is not a setting; expected one of {string.Join(", ", PlanSetting.All.Select(s => s.Name))}");
            if (_given.Find(given => given.Setting == setting).Line is { } first)
                throw words.SyntaxError($"'{name}' is already set on line {first.Line}; remove one");
            Plan = setting.Read(Plan, words);
            if (_given.Find(given => given.Setting.Write(Plan) != given.Value) is { Setting: { } undone } earlier)
                throw words.SyntaxError($"'{name}' overrides '{undone.Name} {earlier.Value}'; remove one");
            _given.Add((setting, setting.Write(Plan), words));
            if (!words.AtEnd) words.Expect(",");
        }
    }

    /// <summary>Rejects settings from which no world can be built. Call it after the last setting.</summary>
    public void CheckTogether()
    {
        if (Plan.Spares >= Plan.NodeCount)
            throw SyntaxError($"'spares' must be below 'nodes', which is {Plan.NodeCount}: a cluster needs a member", "spares", "nodes");
        RaftOptions raft = Plan.Node.Raft;
        if (raft.ElectionTimeoutMin <= TimeSpan.Zero || raft.ElectionTimeoutMax <= raft.ElectionTimeoutMin)
            throw SyntaxError("'election' must be a range that begins above 0s and ends later, such as 100ms..200ms", "election");
        if (raft.HeartbeatInterval >= raft.ElectionTimeoutMin / 2)
            throw TooLong("heartbeat", raft.HeartbeatInterval, raft.ElectionTimeoutMin / 2, "half of the shortest 'election' timeout");
        if (raft.LeaseDuration >= raft.LeaseDurationMax)
            throw TooLong("lease", raft.LeaseDuration, raft.LeaseDurationMax, "the shortest 'election' timeout minus the drift bound");
    }

    /// <summary>Rejects a witness that is not one of the nodes.</summary>
    public void CheckWitnesses()
    {
        int last = (2 * Plan.Witnesses) + 1;
        if (last > Plan.NodeCount)
            throw SyntaxError($"'witnesses {Plan.Witnesses}' makes n{last} a witness; set 'nodes' to {last} or more", "witnesses", "nodes");
    }

    private ScenarioSyntaxException TooLong(string name, TimeSpan time, TimeSpan bound, string what) =>
        SyntaxError($"'{name}' is {Times.Write(time)}, and must be below {Times.Write(bound)}: {what}", name, "election");

    /// <summary>Creates an error for the last line that has one of the named settings. Such a line exists, because the defaults are consistent.</summary>
    private ScenarioSyntaxException SyntaxError(string message, params string[] names) =>
        _given.FindLast(given => names.Contains(given.Setting.Name)).Line.SyntaxError(message);
}

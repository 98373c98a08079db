using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;

namespace DEngine.Core.Nodes.Machines;

/// <summary>
/// Explains rejections that are caused by a rollout. A command that the leader cannot read may be valid for the newer code of another member. Members announce
/// their code in the log, so the leader can name the rollout as the cause instead of blaming the caller.
/// </summary>
internal static class NewerCode
{
    /// <param name="rejection">The rejection by the leader's own code. It is returned unchanged unless newer code explains it.</param>
    /// <param name="command">The rejected command.</param>
    /// <param name="registry">The announcements.</param>
    /// <param name="leader">This node.</param>
    public static Rejection Explain(Rejection rejection, ClassifiedCommand command, MachineRegistry registry, NodeId leader)
    {
        if (rejection.Cause is not (RejectionCause.UnknownService or RejectionCause.UnknownMessage or RejectionCause.UnfitJson or RejectionCause.Unreadable))
            return rejection;
        if (command.Kind == CommandKind.Store || !registry.Announcements.ContainsKey(leader.Value)) return rejection;
        string name = command.Name;
        MachineCode? own = registry.CodeOf(leader, name);
        foreach ((uint member, Announcement program) in registry.Announcements)
        {
            if (program.Machines.GetValueOrDefault(name) is not { } other || other.Version < own?.Version) continue;
            if (own is null) return new(CommandStatus.Malformed, RejectionCause.MachineMissing) { Machine = name };
            if (rejection.Cause is RejectionCause.UnfitJson or RejectionCause.Unreadable)
            {
                bool readsMore = other.Words.Count == 0 ? other.Version > own.Version : !other.Words.TrueForAll(own.Knows);
                if (readsMore) return rejection with { Cause = RejectionCause.LeaderOutdated, Machine = name, Node = new NodeId(member) };
            }
            else if (command.ReadServiceCommand() is ServiceCommand.Call call
                && Vocabulary.WordOf(call) is var word && other.Knows(Vocabulary.HashOf(word)) && !own.Knows(Vocabulary.HashOf(word)))
            {
                RejectionCause cause = other.Version > own.Version ? RejectionCause.VersionNotRaised : RejectionCause.VersionNotDeclared;
                return new(CommandStatus.Malformed, cause) { Machine = name, Subject = word, Amount = other.Version, Limit = own.Version };
            }
        }

        return rejection;
    }
}

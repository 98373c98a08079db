using System.IO.Hashing;
using System.Runtime.InteropServices;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Control;

/// <summary>
/// Decides which library runs a database's commands, because two versions of SQLite can store different values for the same SQL. The choice follows from the
/// members' announcements, so it is the same on every node. Each step names the library that was in effect, and a replica with another one halts instead of
/// executing it (U19).
/// </summary>
/// <remarks>
/// A library stays in effect until a majority of the voters runs the database with another one, or no voter has it any more. A replica that has halted does
/// not count toward that majority, so an update during writes does not halt the only replicas that have the state. No library is announced below feature
/// level 0.9.
/// </remarks>
internal static class LibraryRule
{
    /// <summary>Returns the number by which a step names a library in its <see cref="MachineStep.Shape"/>, or 0 if there is none.</summary>
    public static uint IdOf(string library) => library.Length == 0 ? 0 : XxHash32.HashToUInt32(MemoryMarshal.AsBytes(library.AsSpan())) | 1;

    /// <summary>Returns the library that the next command of a state machine needs, or an empty string if it needs none.</summary>
    public static string InEffect(MachineRegistry registry, string name, MachineRecord record) =>
        record.IsUsed ? record.Code.Library : Choose(registry, name, record);

    /// <summary>Call it when the voters, their announcements or their halts have changed, and at a first command. Calling it again changes nothing.</summary>
    public static void Update(MachineRegistry registry)
    {
        foreach ((string name, MachineRecord record) in registry.Records)
        {
            if (record.IsUsed && Choose(registry, name, record) is var library && library != record.Code.Library)
                record.Code = record.Code with { Library = library };
        }
    }

    /// <summary>Returns the library that takes effect as soon as the available voters that have it have copied the state, or null if there is none.</summary>
    public static string? FindPending(MachineRegistry registry, string name, MachineRecord record, Predicate<NodeId> isAvailable)
    {
        foreach (NodeId voter in registry.Voters)
        {
            if (!record.IsUsed || registry.CodeOf(voter, name)?.Library is not [_, ..] library || library == record.Code.Library) continue;
            int count = 0;
            foreach (NodeId other in registry.Voters)
            {
                bool mayResume = record.Halts.GetValueOrDefault(other.Value)?.Fault.Kind is null or HaltKind.Library;
                if (mayResume && registry.CodeOf(other, name)?.Library == library && isAvailable(other)) count++;
            }

            if (count > registry.Voters.Length / 2) return library;
        }

        return null;
    }

    /// <summary>Returns why a replica with the given library cannot execute a step, or null if it can.</summary>
    public static MachineFault? FindFault(in MachineStep step, string own, MachineRecord record)
    {
        if (step.Shape == 0 || step.Shape == IdOf(own)) return null;
        string needed = step.Shape == IdOf(record.Code.Library) ? record.Code.Library : "the library that the cluster used at that time";
        return new MachineFault(HaltKind.Library, step.Index, $"entry {step.Index} needs {needed}, and this node has {own}");
    }

    private static string Choose(MachineRegistry registry, string name, MachineRecord record)
    {
        string current = record.Code.Library;
        var groups = registry.Voters.GroupBy(voter => registry.CodeOf(voter, name)?.Library ?? "").Where(group => group.Key.Length > 0).ToList();
        if (groups.Find(group => group.Count(voter => !record.Halts.ContainsKey(voter.Value)) > registry.Voters.Length / 2) is { } majority)
            return majority.Key;
        return groups.Count == 0 || groups.Exists(group => group.Key == current) ? current : groups.MaxBy(group => group.Count())!.Key;
    }
}

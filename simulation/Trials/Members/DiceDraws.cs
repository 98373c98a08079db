using DEngine.Protocol.Primitives;
using DEngine.Simulation.Machines;

namespace DEngine.Simulation.Trials.Members;

/// <summary>What the trials of members and state machines draw.</summary>
internal static class DiceDraws
{
    public static bool OneIn(this Dice dice, int count) => dice.Next(count) == 0;

    public static int Between(this Dice dice, int min, int max) => min + dice.Next(max - min + 1);

    public static NodeId Node(this Dice dice, int max) => new((uint)dice.Between(1, max));

    /// <summary>Each of the nodes 1 to <paramref name="max"/> by chance, in ascending order.</summary>
    public static NodeId[] Nodes(this Dice dice, int max, int oneIn) =>
        [.. Enumerable.Range(1, max).Where(_ => dice.OneIn(oneIn)).Select(id => new NodeId((uint)id))];

    /// <summary>Of few different values, so that they often meet.</summary>
    public static byte[] Bytes(this Dice dice, int min, int max) => [.. Enumerable.Range(0, dice.Between(min, max)).Select(_ => dice.Pick<byte>(0, 1, 0xFF))];

    /// <summary>The exception of that kind which an action throws; null: it throws none.</summary>
    public static TException? Thrown<TException>(Action action)
        where TException : Exception
    {
        try
        {
            action();
            return null;
        }
        catch (TException thrown)
        {
            return thrown;
        }
    }
}

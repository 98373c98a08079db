using DEngine.Core.Members;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Simulation.World.Network;

/// <summary>Creates encoded configurations that are valid except for one flaw. It uses the offsets of the documented format.</summary>
internal static class UnreadableMembers
{
    private const int LevelAt = 1;
    private const int CountAt = 3;
    private const int VoterAt = 29;
    private const int LearnerAt = VoterAt + 26;
    private const int Role = 4;
    private const int Attributes = 5;

    /// <param name="flaw">Any number. It selects the flaw.</param>
    public static byte[] Write(long flaw)
    {
        byte[] right = WithAddress("n2:1");
        byte[] With(int at, int value) => [.. right[..at], (byte)value, .. right[(at + 1)..]];
        return (flaw % 18) switch
        {
            0 => right[..CountAt],
            1 => With(0, right[0] - 1),
            2 => With(0, right[0] + 1),
            3 => With(LevelAt + 1, byte.MaxValue),
            4 => With(CountAt, 3),
            5 => right[..(LearnerAt + Attributes)],
            6 => right[..^1],
            7 => With(VoterAt, 0),
            8 => With(LearnerAt, 1),
            9 => With(VoterAt + Role, (int)MembershipRole.Leaving),
            10 => With(VoterAt + Role, (int)MembershipRole.Joining),
            11 => With(LearnerAt + Role, 9),
            12 => With(LearnerAt + Attributes, 0x80),
            13 => With(right.Length - 1, byte.MaxValue),
            14 => WithAddress(new string('n', BodyReader.AddressBytesMax + 1)),

            // Lists that are empty or truncated.
            15 => [.. right, 0],
            16 => [.. right, 0, 0],
            _ => [.. right, 0, 1, 3],
        };
    }

    private static byte[] WithAddress(string address) => MembershipFormat.Write(
        new Membership([new Member(new NodeId(1), MembershipRole.Voter), new Member(new NodeId(2), MembershipRole.Learner, Address: address)]));
}

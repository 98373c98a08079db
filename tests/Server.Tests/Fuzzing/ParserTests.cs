namespace DEngine.Server.Tests.Fuzzing;

public sealed class ParserTests
{
    private const int Mutations = 1000;

    /// <summary>Only a parser that hangs takes so long.</summary>
    private static readonly TimeSpan WaitLimit = TimeSpan.FromMinutes(2);

    /// <summary>Lengths and numbers at their limits, in binary and as text, and text that is not well formed.</summary>
    private static readonly byte[][] Edges =
    [
        [0], [0, 0, 0, 0, 0, 0, 0, 0], [0xFF, 0xFF, 0xFF, 0x7F], [0xFF, 0xFF, 0xFF, 0x03], [0, 0, 0, 0x80], [0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0x7F],
        [0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0x01], [0xC3], [.. "\\ud800"u8],
        [.. "-"u8], [.. "1e999"u8], [.. "99999999999999999999"u8], [.. "null"u8], [.. "%"u8],
    ];

    public static TheoryData<string> Targets => [.. FuzzTarget.All.Select(target => target.Name)];

    public static TheoryData<string> TargetsToMutate => [.. FuzzTarget.All.Where(target => !target.HasOwnPropertyTest).Select(target => target.Name)];

    [Theory]
    [MemberData(nameof(Targets))]
    public void The_fuzzer_starts_from_valid_inputs(string name)
    {
        var target = FuzzTarget.Named(name);
        Assert.NotEmpty(target.Samples());
        Assert.All(target.Samples(), sample => Assert.True(target.Run(sample), Convert.ToHexString(sample)));
    }

    [Theory]
    [MemberData(nameof(TargetsToMutate))]
    public async Task A_corrupted_input_is_either_parsed_or_rejected(string name)
    {
        var target = FuzzTarget.Named(name);
        byte[][] samples = [.. target.Samples()];
        var random = new Random(1);
        byte[] input = [];
        int rejected = 0;
        Exception? failure = await Record.ExceptionAsync(() => Task.Run(() =>
        {
            for (int round = 0; round < Mutations; round++)
            {
                input = samples[round % samples.Length];
                for (int changes = random.Next(1, 4); changes > 0 && input.Length > 0; changes--) input = Mutate(input, random);
                if (!target.Run(input)) rejected++;
            }
        }).WaitAsync(WaitLimit));
        Assert.True(failure is null, $"The input {Convert.ToHexString(input)} ends in {failure}");
        Assert.InRange(rejected, 1, Mutations - 1);
    }

    private static byte[] Mutate(byte[] input, Random random)
    {
        int at = random.Next(input.Length), end = Math.Min(input.Length, at + random.Next(1, 16));
        byte[] edge = Edges[random.Next(Edges.Length)];
        return random.Next(8) switch
        {
            0 => input[..at],
            1 => [.. input[..at], .. input[end..]],
            2 => [.. input[..end], .. input[at..]],
            3 => [.. input[..at], .. edge, .. input[at..]],
            4 or 5 => [.. input[..at], .. edge, .. input.Skip(at + edge.Length)],
            _ => [.. input[..at], (byte)(input[at] ^ (1 << random.Next(8))), .. input[(at + 1)..]],
        };
    }
}

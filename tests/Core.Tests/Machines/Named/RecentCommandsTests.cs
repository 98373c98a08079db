using System.Text;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Services;

namespace DEngine.Core.Tests.StateMachine.Named;

public sealed class RecentCommandsTests
{
    private readonly RecentCommands _recent = new();

    [Fact]
    public void Only_the_last_commands_are_kept_and_a_replay_replaces_what_it_repeats()
    {
        for (int index = 1; index <= 250; index++) Apply(index, $"first {index}");
        Assert.Equal(Enumerable.Range(151, 100).Select(index => (long)index), _recent.ToArray().Select(command => command.Index));

        Apply(249, "again");
        Assert.Equal(["first 248", "again"], _recent.ToArray()[^2..].Select(command => Encoding.UTF8.GetString(command.Command.Start)));
        Apply(3, "from far back");
        Assert.Equal(3, Assert.Single(_recent.ToArray()).Index);
    }

    [Fact]
    public void A_long_call_is_truncated_and_copied_so_that_its_frame_can_be_released()
    {
        byte[] body = BodyOf(new ServiceCommand.Call("Hold", new string('k', 1000), Encoding.UTF8.GetBytes(new string('j', 70_000)), IsRemote: true));
        _recent.OnExecuting(new MachineStep(StepKind.Service, new ApplyContext(1), body), service: null);
        _recent.OnApplied(new byte[9000]);
        Array.Clear(body);

        RecentCommand kept = Assert.Single(_recent.ToArray());
        Assert.Equal(("Hold", 1000, 70_000, 9000), (kept.Message, kept.Key.Length, kept.Command.Length, kept.Reply.Length));
        Assert.Equal(new string('j', RecentCommands.CommandBytesMax), Encoding.UTF8.GetString(kept.Command.Start));
        Assert.Equal(RecentCommands.ReplyBytesMax, kept.Reply.Start.Length);
    }

    [Fact]
    public void A_corrupt_call_is_recorded_without_a_fault()
    {
        byte[] body = BodyOf(new ServiceCommand.Call("Hold", "key", "{}"u8.ToArray(), IsRemote: true));
        byte[][] corrupted = [.. Enumerable.Range(1, body.Length).Select(length => body[..length]), [body[0], .. Enumerable.Repeat((byte)0xFF, 20)]];
        for (int i = 0; i < corrupted.Length; i++) _recent.OnExecuting(new MachineStep(StepKind.Service, new ApplyContext(i + 1), corrupted[i]), service: null);
        Assert.Equal(corrupted.Length, _recent.ToArray().Length);
    }

    [Fact]
    public void A_command_allocates_nothing_once_the_ring_has_wrapped()
    {
        byte[] body = BodyOf(new ServiceCommand.Call("Hold", "key", """{"Seat":7}"""u8.ToArray(), IsRemote: true));
        byte[] reply = [0x20, 0, (byte)'1'];
        long index = 0;
        Run(RecentCommands.CountMax);
        long before = GC.GetAllocatedBytesForCurrentThread();
        Run(500);
        Assert.Equal(0, GC.GetAllocatedBytesForCurrentThread() - before);

        void Run(int count)
        {
            for (int i = 0; i < count; i++)
            {
                _recent.OnExecuting(new MachineStep(StepKind.Service, new ApplyContext(++index) { Caller = "ada" }, body), service: null);
                _recent.OnReplied(StepKind.Service, reply, failure: null);
            }
        }
    }

    private static byte[] BodyOf(ServiceCommand command)
    {
        Assert.True(ServiceCommand.TryFind(command.Encode(NamePrefix.Of("seats")).Span, out ReadOnlySpan<byte> named));
        return NamePrefix.After(named).ToArray();
    }

    private void Apply(long index, string command)
    {
        _recent.OnExecuting(new MachineStep(StepKind.Command, new ApplyContext(index), Encoding.UTF8.GetBytes(command)), service: null);
        _recent.OnApplied([]);
    }
}

using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Services;

namespace DEngine.Core.Tests.StateMachine.Named;

/// <summary>Covers which commands count as shrinking the state. Such commands are still accepted when memory is low.</summary>
public sealed class ShrinkingTests
{
    [Theory]
    [InlineData("Clear", true)]
    [InlineData("Add", false)]
    public void A_command_of_a_service_shrinks_if_it_is_registered_as_shrinking(string message, bool shrinks)
    {
        var named = new NamedStateMachine("list", new Service());
        var call = new ServiceCommand.Call(message, "", "{}"u8.ToArray(), IsRemote: false);
        Assert.Equal(shrinks, named.Shrinks(ClassifiedCommand.Of(call.Encode(named.Prefix).Span)));
    }

    [Theory]
    [InlineData(-1, true)]
    [InlineData(1, false)]
    [InlineData(0, false)]
    public void A_command_of_a_JSON_state_machine_shrinks_if_its_Shrinks_method_returns_true_without_throwing(int change, bool shrinks)
    {
        var sum = new Sum();
        Assert.Equal(shrinks, new NamedStateMachine("sum", sum).Shrinks(ClassifiedCommand.Of([.. NamePrefix.Of("sum"), .. sum.Encode(change)])));
    }

    private sealed record Add : ICommand<int>;

    private sealed record Clear : ICommand<int>;

    private sealed class Service : ReplicatedService<int>
    {
        public Service()
            : base(0)
        {
            AddCommand<Add, int>((count, _, _) => (count + 1, 0));
            AddCommand<Clear, int>((_, _, _) => (0, 0)).Shrinks();
        }
    }

    private sealed class Sum() : JsonStateMachine<int, int, int>(0)
    {
        protected override (int, int) Apply(int sum, int change, ApplyContext context) => (sum + change, 0);

        protected override bool Shrinks(int change) => 1 / change < 0;
    }
}

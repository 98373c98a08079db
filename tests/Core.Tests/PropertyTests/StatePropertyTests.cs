using System.Collections.Immutable;
using DEngine.Core.StateMachine.Json;
using DEngine.Core.Tests.PropertyTests.Log;
using DEngine.Core.Tests.PropertyTests.Members;
using DEngine.Core.Tests.PropertyTests.StateMachines;
using DEngine.Tests.Shared;

namespace DEngine.Core.Tests.PropertyTests;

/// <summary>Compares the in-memory log, configurations and state machines with plain models, on random input.</summary>
public sealed class StatePropertyTests
{
    [Fact]
    public void The_log_in_memory_behaves_like_a_list() => Seeds.Check(200, RaftLogProperty.Run);

    [Fact]
    public void A_configuration_behaves_like_a_list_of_members_and_survives_encoding() => Seeds.Check(200, MembershipProperty.Run);

    [Fact]
    public void The_store_and_its_sessions_reply_like_the_model_across_snapshots() => Seeds.Check(200, ApplierProperty.Run);

    [Fact]
    public void A_command_reaches_only_the_state_machine_that_it_names() => Seeds.Check(200, MachineSetProperty.Run);

    [Fact]
    public void A_state_type_with_an_unsupported_part_is_rejected_with_the_path_to_that_part() => Seeds.Check(30, StateShapeProperty.Run);

    [Fact]
    public void A_state_that_JSON_would_change_is_rejected_with_the_path_to_the_change() => Seeds.Check(100, RoundTripProperty.Run);

    [Fact]
    public void A_value_that_skips_the_read_back_check_would_have_passed_it() => Seeds.Check(100, ValueCopierProperty.Run);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_purchase_record_with_line_items_skips_the_read_back_check(bool isNative)
    {
        var order = new ValueCopierProperty.Pair<DateTimeOffset?, ImmutableArray<ValueCopierProperty.Line>>(DateTimeOffset.UnixEpoch, [new("tea", 4.50m)]);
        Assert.All(Enum.GetValues<JsonStrictness>(), strictness => Assert.True(ValueCopierProperty.Check(order, options: 0, strictness, isNative)));
    }

    [Fact]
    public void A_JSON_state_machine_handles_valid_and_corrupt_commands() => Seeds.Check(10, JsonMachineProperty.Run);
}

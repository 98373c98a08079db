using DEngine.Core.Tests.PropertyTests.Log;
using DEngine.Core.Tests.PropertyTests.Members;
using DEngine.Core.Tests.PropertyTests.StateMachines;
using DEngine.Tests.Shared;

namespace DEngine.Core.Tests.PropertyTests;

/// <summary>The log in memory, configurations and state machines, with random input, against plain models.</summary>
public sealed class StatePropertyTests
{
    [Fact]
    public void The_log_in_memory_behaves_like_a_list() => Seeds.Check(200, RaftLogProperty.Run);

    [Fact]
    public void A_configuration_behaves_like_a_list_of_members_and_survives_encoding() => Seeds.Check(200, MembershipProperty.Run);

    [Fact]
    public void The_store_and_its_sessions_answer_like_the_model_across_snapshots() => Seeds.Check(200, ApplierProperty.Run);

    [Fact]
    public void A_command_reaches_only_the_state_machine_that_it_names() => Seeds.Check(200, MachineSetProperty.Run);

    [Fact]
    public void A_state_type_with_an_unfit_part_is_refused_with_the_path_to_that_part() => Seeds.Check(30, StateShapeProperty.Run);

    [Fact]
    public void A_state_that_JSON_would_change_is_refused_with_the_path_to_the_change() => Seeds.Check(100, RoundTripProperty.Run);

    [Fact]
    public void A_JSON_state_machine_answers_whole_and_damaged_commands() => Seeds.Check(10, JsonMachineProperty.Run);
}

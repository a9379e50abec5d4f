//! The files that a node reads, and the effects that the simulator gets.

mod simulator;

use std::io::ErrorKind;

use pyspec::{Value, json};
use simulator::in_a_step;

#[test]
fn changes_are_read_back_and_reported_in_order_with_messages() {
    let effects = in_a_step(json!({"files": {"old": "YWJj"}}), |env| {
        let disk = env.disk();
        assert_eq!(disk.read("old")?, b"abc");
        disk.append("old", "d")?;
        env.send("n1", 7);
        disk.write_at("old", "z", 5)?;
        assert_eq!(disk.read("old")?, b"abcd\0z");
        disk.truncate("old", 2)?;
        disk.rename("old", "new")?;
        assert_eq!((disk.names(), disk.read("new")?), (vec!["new".to_string()], b"ab".to_vec()));
        disk.remove("new")?;
        assert!(!disk.exists("new"));
        Ok(())
    });
    let expected = json!([
        {"op": "write", "file": "old", "offset": null, "data": "ZA=="},
        {"op": "send", "to": "n1", "body": 7},
        {"op": "write", "file": "old", "offset": 5, "data": "eg=="},
        {"op": "truncate", "file": "old", "size": 2},
        {"op": "rename", "file": "old", "to": "new"},
        {"op": "remove", "file": "new"},
    ]);
    assert_eq!(effects, expected);
}

#[test]
fn replace_syncs_the_new_file_before_it_renames_and_the_folder_after() {
    let effects = in_a_step(json!({}), |env| Ok(env.disk().replace("state", "a")?));
    let expected = json!([
        {"op": "truncate", "file": "state.tmp", "size": 0},
        {"op": "write", "file": "state.tmp", "offset": null, "data": "YQ=="},
        {"op": "sync", "file": "state.tmp"},
        {"op": "rename", "file": "state.tmp", "to": "state"},
        {"op": "sync", "file": null},
    ]);
    assert_eq!(effects, expected);
}

#[test]
fn a_failed_call_has_no_effect() {
    let effects = in_a_step(json!({"files": {"kept": ""}}), |env| {
        let disk = env.disk();
        for missing in [disk.read("a").map(drop), disk.sync("a"), disk.remove("a"), disk.rename("a", "b")] {
            assert_eq!(missing.unwrap_err().kind(), ErrorKind::NotFound);
        }
        for name in ["", "..", "a/b", "a\0", &"a".repeat(256)] {
            for refused in [disk.write(name, "x"), disk.replace(name, "x"), disk.rename("kept", name)] {
                assert_eq!(refused.unwrap_err().kind(), ErrorKind::InvalidInput);
            }
        }
        assert_eq!(disk.names(), ["kept"]);
        Ok(())
    });
    assert_eq!(effects, Value::Null);
}

#[test]
fn a_torn_record_is_removed_so_that_the_next_one_can_be_read() {
    let torn = "MQoyCjM="; // "1\n2\n3"
    let effects = in_a_step(json!({"files": {"wal": torn}}), |env| {
        assert_eq!(env.disk().read_records::<u8>("wal")?, [1, 2]);
        env.disk().append_record("wal", 4)?;
        assert_eq!(env.disk().read_records::<u8>("wal")?, [1, 2, 4]);
        assert!(env.disk().read_records::<u8>("missing")?.is_empty());
        Ok(())
    });
    let expected = json!([
        {"op": "truncate", "file": "wal", "size": 4},
        {"op": "write", "file": "wal", "offset": null, "data": "NAo="},
    ]);
    assert_eq!(effects, expected);
}

#[test]
fn a_record_of_another_type_is_an_error_that_names_the_file() {
    in_a_step(json!({"files": {"wal": "MQo="}}), |env| {
        let error = env.disk().read_records::<String>("wal").unwrap_err();
        assert!(error.to_string().starts_with("cannot read a record of the file \"wal\""), "{error}");
        Ok(())
    });
}
